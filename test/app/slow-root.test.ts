/** A root whose storage or event loop is slow, and what the log says about it. In virtual time. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { sleep } from "../../src/base/async/sleep.js";
import { HeldTerm } from "../../src/log/term.js";
import { findings } from "../support/findings.js";
import { Fleet, type Process, runTasks } from "./fleet.js";

async function startWithLocks(seed = 1) {
  const fleet = new Fleet(seed);
  const three = await fleet.startThree();
  const locks = await fleet.within(5_000, Promise.all(three.map(({ app, host }) => app.locks.acquire(host.name))));
  return { fleet, three, held: (): number => locks.filter(({ isHeld }) => isHeld).length };
}

function appWarnings({ log }: Fleet): string[] {
  return log.warnings.flatMap(({ event = "" }) => (event.startsWith("app.") ? [event] : []));
}

/** Blocks the event loops of the chosen replicas for 300 ms at a time. */
async function lag(fleet: Fleet, forMs: number, isBusy: (process: Process) => boolean): Promise<void> {
  for (let ms = 0; ms < forMs; ms += 302) {
    for (const { host } of fleet.processes.filter(isBusy)) host.pause(300);
    await fleet.world.run(302);
  }
}

/** A real root needs many iterations of its event loop for one answer, and a simulated one does not. */
function delayAnswers({ world }: Fleet, delayMs: number): void {
  const decide = Reflect.get(HeldTerm.prototype, "decide");
  const spy = vi.spyOn(HeldTerm.prototype, "decide").mockImplementation(function (this: HeldTerm, decision) {
    return decide.call(this, decision).finally(() => sleep(world.clock, delayMs, new AbortController().signal));
  });
  onTestFinished(() => spy.mockRestore());
}

describe("commits of 1.9 s", () => {
  it.each([1, 2, 3])("keep the root and every lease, and let tasks run (seed %i)", async (seed) => {
    const { fleet, three, held } = await startWithLocks(seed);
    fleet.setCommitMs(1_900);
    await fleet.world.run(30_000);
    await fleet.within(30_000, runTasks(three[1]));
    expect([held(), fleet.roots.length, appWarnings(fleet)]).toEqual([3, 1, ["app.storageSlow"]]);
  });

  it("are no outage to doctor and the dashboard", async () => {
    const { fleet, three } = await startWithLocks();
    fleet.setCommitMs(1_900);
    const found = new Set<string>();
    for (let checks = 0; checks < 30; checks++) {
      for (const finding of await fleet.within(1_000, findings(three[1].app.node, "writes"))) found.add(finding.found);
      await fleet.world.run(300);
    }
    expect([...found]).toEqual([expect.stringContaining("writes are slow")]);
  });

  it("give no answer without its record", async () => {
    const { fleet, three } = await startWithLocks();
    fleet.setCommitMs(1_900);
    const waits: Promise<number>[] = [];
    for (let reads = 0; reads < 30; reads++) {
      const sentMs = fleet.world.clock.now();
      waits.push(three[1].app.store.get("key").then(() => fleet.world.clock.now() - sentMs));
      await fleet.world.run(300);
    }
    expect(Math.min(...(await fleet.within(4_000, Promise.all(waits))))).toBeGreaterThanOrEqual(1_900);
  });
});

describe("a lagging root", () => {
  it("warns once, and resigns to the fast standby, even if that one rests", async () => {
    const { fleet, held } = await startWithLocks();
    const spare = await fleet.startSpare();
    await lag(fleet, 25_000, ({ host }) => host !== spare.host);
    expect([spare.app.isRoot, fleet.roots.length, held()]).toEqual([true, 2, 3]);
    expect(appWarnings(fleet)).toEqual(["app.rootLagging", "app.resigned"]);
  });

  it.each([1, 2, 3])("costs no lease if its answers suddenly take five seconds (seed %i)", async (seed) => {
    const { fleet, held } = await startWithLocks(seed);
    delayAnswers(fleet, 5_000);
    await fleet.world.run(30_000);
    expect([held(), fleet.roots.length]).toEqual([3, 1]);
  });

  it("blames no user code if its resignation commits late", async () => {
    const { fleet, three } = await startWithLocks();
    fleet.setCommitMs(1_200);
    await lag(fleet, 25_000, ({ host }) => host === three[0].host);
    expect(fleet.roots).toHaveLength(2);
    expect(fleet.log.warnings.filter(({ event }) => event === "user.failed")).toEqual([]);
  });

  it("stays for five minutes while all candidates are equally busy", async () => {
    const { fleet, held } = await startWithLocks();
    const web = await fleet.start(false);
    await lag(fleet, 300_000, ({ host }) => host !== web.host);
    expect([fleet.roots.length, held(), appWarnings(fleet)]).toEqual([1, 3, ["app.rootLagging"]]);
  });

  it("moves once if the lag follows the role", async () => {
    const { fleet, held } = await startWithLocks();
    await lag(fleet, 120_000, ({ app }) => app.isRoot);
    expect([fleet.roots.length, held()]).toEqual([2, 3]);
  });
});

describe("the log", () => {
  it("names a crashed root once", async () => {
    const { fleet, three } = await startWithLocks();
    three[0].host.kill();
    await fleet.world.run(20_000);
    expect(appWarnings(fleet)).toEqual(["app.rootReplaced"]);
    expect(fleet.log.warnings).toContainEqual(expect.objectContaining({ former: three[0].app.node.path }));
  });

  it.each([
    [3_200, []],
    [8_000, ["app.rootReplaced"]],
  ])("does not blame the storage for a root's stall of %i ms", async (stallMs, expected) => {
    const { fleet, three } = await startWithLocks();
    three[0].host.pause(stallMs);
    await fleet.world.run(20_000);
    expect(appWarnings(fleet)).toEqual(expected);
  });

  it("blames the storage for an outage that outlasts a stall", async () => {
    const { fleet, three } = await startWithLocks();
    for (const { host } of three) fleet.withoutLog.add(host);
    three[0].host.pause(3_200);
    await fleet.world.run(9_000);
    expect(appWarnings(fleet)).toEqual(["app.paused"]);
  });
});
