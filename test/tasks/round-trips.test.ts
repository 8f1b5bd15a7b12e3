/** What one round trip to the root achieves: the size and order of a batch, and what its answer carries. */
import { afterEach, expect, test, vi } from "vitest";
import type { TaskRequest } from "../../machines/tasks/requests.js";
import { ServiceClient } from "../../src/coordination/client/client.js";
import { UsedLease } from "../../src/coordination/client/used-lease.js";
import { Messenger } from "../../src/coordination/host/messenger.js";
import { hosting, type RunningTask, tasks } from "../../src/services.js";
import { Crew } from "../../src/tasks/worker/task-crew.js";
import { inMemory } from "../coordination/engines.js";
import { TaskBoard } from "../machines/tasks/kit.js";
import { World } from "../tree/node/kit.js";
import { simulatedBacklog } from "./backlog/simulation/simulated-backlog.js";
import { SimulatedTable } from "./backlog/simulation/simulated-table.js";

const LARGE = "x".repeat(10_000);

afterEach(() => void vi.restoreAllMocks());

/** A root, and the queue as another process sees it. */
async function start({ hasBacklog = false, maxPayloadBytes = 1_048_576 } = {}) {
  const world = new World();
  const table = new SimulatedTable(world.clock, world.random);
  table.isCalm = true;
  const root = hosting(await inMemory.open(world), hasBacklog ? { backlog: simulatedBacklog(table) } : {});
  const shop = world.node({ path: "shop", process: world.process({ maxPayloadBytes }), ...root });
  const node = world.node({ path: "shop.a", process: world.process({ maxPayloadBytes }) });
  await world.settle(shop.start());
  await world.up(shop, node);
  const queue = tasks(node);
  const createMany = (count: number, input?: unknown) =>
    Array.from({ length: count }, () => queue.create({ type: "job", input }));
  return { world, queue, createMany };
}

/** The `pageFactor` of each page of a list of 3,000 tasks. */
async function pageFactors(options: Parameters<typeof start>[0]): Promise<readonly number[]> {
  const { world, queue, createMany } = await start(options);
  const created = await world.settle(Promise.all(createMany(3_000)));
  const ask = vi.spyOn(ServiceClient.prototype, "ask");
  const listed = await world.settle(queue.list({ limit: 4_000 }));
  expect(listed.map(({ id }) => id)).toEqual(created.map(({ id }) => id));
  return ask.mock.calls.map((args) => Number(/"pageFactor":(\d+)/.exec(JSON.stringify(args))?.[1] ?? 1));
}

test.for([{ hasBacklog: false }, { hasBacklog: true }])("the pages of a long list double, with %j", async (options) => {
  expect((await pageFactors(options)).slice(0, 3)).toEqual([1, 2, 4]);
});

test("the pages of a long list stay within a small message", async () => {
  expect(new Set(await pageFactors({ maxPayloadBytes: 65_536 }))).toEqual(new Set([1]));
});

test("a producer's workers keep running while thousands of its creations wait", async () => {
  const { world, queue, createMany } = await start();
  let started = 0;
  await world.settle(queue.work({ job: () => void (started += 1) }, { slots: 100 }));
  const startedMeanwhile = await world.settle(Promise.all(createMany(2_000)).then(() => started));
  expect(startedMeanwhile).toBeGreaterThan(1_000);
});

test("a task completes only after the creation that its handler did not await", async () => {
  const { world, queue, createMany } = await start();
  const order: string[] = [];
  const parent = async (): Promise<void> => {
    void queue.create({ type: "child" }).then(() => order.push("child created"));
    await new Promise<void>((resolve) => world.clock.defer(resolve));
  };
  await world.settle(queue.work({ parent }));
  const completed = queue.create({ type: "parent" }).then(({ result }) => result);
  const creations = createMany(1_000);
  await world.settle(completed);
  expect(order).toEqual(["child created"]);
  await world.settle(Promise.all(creations));
});

test.for([
  { hasBacklog: false, batches: 9 },
  { hasBacklog: true, batches: 3 },
])("1,800 creations take $batches batches (backlog: $hasBacklog)", async ({ hasBacklog, batches }) => {
  const { world, createMany } = await start({ hasBacklog });
  const propose = vi.spyOn(UsedLease.prototype, "propose");
  await world.settle(Promise.all(createMany(1_800)));
  expect(propose).toHaveBeenCalledTimes(batches);
});

test("with a backlog, the assignments of one decision fit into a small message", async () => {
  const { world, queue, createMany } = await start({ hasBacklog: true, maxPayloadBytes: 262_144 });
  const created = await world.settle(Promise.all(createMany(100, "x".repeat(4_000))));
  await world.settle(queue.work({ job: () => 1 }, { slots: 100 }));
  expect(await world.settle(Promise.all(created.map(({ result }) => result)))).toHaveLength(100);
});

test("a row that a decision overwrites counts once", () => {
  const { view } = new TaskBoard();
  for (let load = 0; load < 10_000; load += 1) view.set("loads", "worker", load);
  expect(view.isFull).toBe(false);
  for (let row = 0; row < 10_000; row += 1) view.set("loads", `${row}`, 0);
  expect(view.isFull).toBe(true);
});

test("a creator that runs its own task needs no notice, and no read of a large input", async () => {
  const { world, queue } = await start();
  await world.settle(queue.work({ job: ({ input }: RunningTask) => input === LARGE }));
  const tell = vi.spyOn(Messenger.prototype, "tell");
  const read = vi.spyOn(Crew.prototype, "readInput");
  const { result } = await world.settle(queue.create({ type: "job", input: LARGE, fairKey: "tenant" }));
  expect(await world.settle(result)).toBe(true);
  expect(tell).not.toHaveBeenCalled();
  expect(read).not.toHaveBeenCalled();
});

test("a duplicate in the same batch does not replace a large input", async () => {
  const { world, queue } = await start();
  await world.settle(queue.work({ job: ({ input }: RunningTask) => String(input).at(-1) }));
  const run = async (last: string) => (await queue.create({ type: "job", id: "one", input: LARGE + last })).result;
  expect(await world.settle(Promise.all([run("a"), run("b")]))).toEqual(["a", "a"]);
});

test("a client that does not ask for ends in the answer gets a notice", () => {
  const board = new TaskBoard();
  board.register("a");
  board.create("1", {}, "a");
  const requests = board.given("a").map(({ token }): TaskRequest => ({ type: "task.complete", token }));
  expect(board.ask("a", { type: "batch", requests })).toEqual({ type: "batch", outcomes: [0], assignments: [] });
  expect(board.told("a")).toMatchObject([{ type: "task.ended", id: "1" }]);
});
