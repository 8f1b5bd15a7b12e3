/** `startTimeoutMs` is the only bound on the start of an application whose disk stalls. Time and the disk are simulated. */
import { afterEach, expect, it, vi } from "vitest";
import { sleep } from "../../../src/base/async/sleep.js";
import { Folder } from "../../../src/log/raft/storage/folder.js";
import { SimulatedClock } from "../../../src/testing/index.js";
import { realClock } from "../../../src/base/time/real-clock.js";
import { failureOf, recorder, startShop } from "../shop.js";

afterEach(() => void vi.restoreAllMocks());

/** Starts and stops the shop, while the disk's access number `stalled` takes `stallMs`. The read is access 0. */
async function startWithStall(stalled: number, stallMs: number): Promise<{ outcome: unknown; accesses: number }> {
  const clock = new SimulatedClock();
  // The folder's log ignores the option `clock`.
  vi.spyOn(realClock, "now").mockImplementation(() => clock.now());
  vi.spyOn(realClock, "setTimeout").mockImplementation((callback, delayMs) => clock.setTimeout(callback, delayMs));
  vi.spyOn(realClock, "clearTimeout").mockImplementation((timer) => clock.clearTimeout(timer));
  vi.spyOn(realClock, "defer").mockImplementation((callback) => clock.defer(callback));
  let accesses = 0;
  const access = (): Promise<void> => sleep(clock, accesses++ === stalled ? stallMs : 1);
  vi.spyOn(Folder.prototype, "replace").mockResolvedValue();
  vi.spyOn(Folder.prototype, "append").mockImplementation(access);
  const opened = new Promise<void>((resolve) => {
    vi.spyOn(Folder.prototype, "open").mockImplementation(() => {
      resolve();
      return access().then(() => null);
    });
  });
  let outcome: unknown;
  const starting = startShop({ storage: "file:simulated", clock, startTimeoutMs: 120_000, logger: recorder().logger });
  const started = starting.then(() => accesses).catch(() => 0);
  void failureOf(starting).then((result) => (outcome = result));
  await opened;
  await clock.runUntil(() => outcome !== undefined, { withinMs: 300_000 });
  return { outcome, accesses: await started };
}

it("starts, whichever access to the disk outlasts every lease", async () => {
  const { accesses } = await startWithStall(-1, 0);
  expect(accesses).toBeGreaterThan(10);
  for (let stalled = 0; stalled < accesses; stalled++)
    expect((await startWithStall(stalled, 65_000)).outcome, `access ${stalled}`).toBe("it started");
});

it("names startTimeoutMs if the read takes longer", async () => {
  const { outcome } = await startWithStall(0, 130_000);
  expect(outcome).toMatchObject({ message: expect.stringMatching(/120000 ms.*raise startTimeoutMs/) as string });
});
