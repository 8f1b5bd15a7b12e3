/** Under steady load, a request to a distant root does not wait for the batch before it, and keeps its order. */
import { afterEach, expect, test, vi } from "vitest";
import { isChained } from "../../machines/tasks/chained-batches.js";
import { UsedLease } from "../../src/coordination/client/used-lease.js";
import { Fleet } from "../app/fleet.js";

const ONE_WAY_MS = 100;
const NUMBERS = Array.from({ length: 60 }, (_, number) => number);

afterEach(() => void vi.restoreAllMocks());

/** Creates a task each 30 ms. Returns the longest wait, and the numbers in the order in which the tasks then ran. */
async function createSteadily(faults: object, seed = 1) {
  const fleet = new Fleet(seed);
  const [, { app }] = await fleet.startThree();
  const { clock, network } = fleet.world;
  network.setFaults({ minDelayMs: ONE_WAY_MS, maxDelayMs: ONE_WAY_MS, ...faults });
  const creations = [];
  for (const input of NUMBERS) {
    const calledMs = clock.now();
    const creating = app.tasks.create({ type: "numbered", input });
    creations.push(creating.then(({ result }) => ({ result, waitMs: clock.now() - calledMs })));
    await fleet.world.run(30);
  }
  const created = await fleet.within(60_000, Promise.all(creations));
  network.setFaults({ minDelayMs: 1, maxDelayMs: 1, drop: 0, duplicate: 0, reorder: false });
  const ran: unknown[] = [];
  await fleet.within(20_000, app.tasks.work({ numbered: ({ input }) => ran.push(input) }, { slots: 1 }));
  await fleet.within(60_000, Promise.all(created.map(({ result }) => result)));
  return { ran, longestMs: Math.max(...created.map(({ waitMs }) => waitMs)) };
}

test("each creation takes one round trip", async () => {
  const { ran, longestMs } = await createSteadily({});
  expect(longestMs).toBeLessThan(3 * ONE_WAY_MS);
  expect(ran).toEqual(NUMBERS);
});

test.each([1, 2, 3, 4])("lost, doubled and reordered messages keep the order (seed %i)", async (seed) => {
  const { ran } = await createSteadily({ minDelayMs: 10, drop: 0.02, duplicate: 0.2, reorder: true }, seed);
  expect(ran).toEqual(NUMBERS);
});

test("a root that rejects chained batches, as 0.5.0 does, gets the requests again and no further chain", async () => {
  const propose = Reflect.get(UsedLease.prototype, "propose");
  let chained = 0;
  vi.spyOn(UsedLease.prototype, "propose").mockImplementation(function (this: UsedLease, asked, options) {
    if (!isChained(asked.request)) return propose.call(this, asked, options);
    chained += 1;
    return propose.call(this, { ...asked, request: { type: "batch.unknown" } }, options);
  });
  expect((await createSteadily({})).ran).toEqual(NUMBERS);
  expect(chained).toBeGreaterThan(0);
  expect(chained).toBeLessThan(10);
});
