/** Under steady load, a request to a distant root does not wait for the batch before it, and keeps its order. */
import { expect, test } from "vitest";
import { LogTables } from "../../machines/log/log-tables.js";
import { createStore } from "../../machines/store/store.js";
import { prepareBatch } from "../../machines/tasks/chained-batches.js";
import { createTasks } from "../../machines/tasks/tasks.js";
import { HostDecisions } from "../../src/coordination/host/host-decisions.js";
import type { Decide } from "../../src/log/decisions.js";
import { Fleet } from "../app/fleet.js";

const ONE_WAY_MS = 100;
const NUMBERS = Array.from({ length: 60 }, (_, number) => number);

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

test("the log keeps the outcome of a skipped batch, but not that of a batch that only reads", () => {
  const tables = new LogTables();
  const decisions = new HostDecisions([createTasks(), createStore()]);
  let token = 0;
  const decide = <Result>(decision: Decide<Result>): Result => {
    const { changes = [], result } = decision(tables, { nowMs: 1, token: () => ++token });
    for (const change of changes) tables.apply(change, 0);
    return result;
  };
  decide(decisions.begin("shop", { number: 1, follows: 0 }));
  const lease = decide(decisions.open({ boot: "b", attempt: 1, path: null, leaseMs: 1 })).result?.lease ?? "";
  const proposed = { lease, proposals: [], knownBelow: 0, told: 0, seen: [0, 0] } as const;
  const propose = (number: number, request: object) =>
    decide(
      decisions.propose(proposed, [number, "tasks", new Uint8Array()], null, (now) =>
        prepareBatch(now, lease, request),
      ),
    ).result;
  const read = { type: "batch.chained", after: [1, 1], requests: [{ type: "task.describe", id: "a" }] };

  const skipped = propose(2, read);
  expect(skipped).toMatchObject({ answer: { outcomes: [] } });
  propose(1, { type: "batch", requests: [{ type: "task.create", task: { id: "a", type: "mail" } }] });
  expect(propose(2, read)).toEqual(skipped);
  const answered = propose(3, read);
  expect(answered).toMatchObject({ answer: { outcomes: [{ type: "task.described" }] } });
  expect(answered).not.toHaveProperty("isKept");
});
