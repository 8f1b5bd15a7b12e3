/** Tasks whose handlers outlive their lease, because the root was away or the worker was. */
import { expect, test } from "vitest";
import { memoryLog, type Node } from "../../src/index.js";
import { hosting, type RunningTask, stores, tasks, type TasksOptions } from "../../src/services.js";
import { type StepContext, workflows, workSteps } from "../../src/workflows.js";
import { World } from "../tree/node/kit.js";

const LEASE_MS = 3_000;

interface Start {
  readonly path: string;
  readonly task: RunningTask;
  readonly atMs: number;
  /** Lets the handler end with what `outcome` returns or throws. */
  end(outcome: () => unknown): void;
}

async function setUp(options: TasksOptions = {}) {
  const world = new World();
  const warnings: unknown[] = [];
  const ignore = (): void => {};
  const logger = { debug: ignore, info: ignore, warn: (fields: object) => void warnings.push(fields), error: ignore };
  const shop = world.node({ path: "shop", ...hosting(memoryLog(), { leaseMs: LEASE_MS, tasks: options }) });
  const [a, b] = [world.node({ path: "shop.a", logger }), world.node({ path: "shop.b" })];
  await world.settle(shop.start());
  await world.up(shop, a, b);
  const starts: Start[] = [];
  const work = (node: Node, slots = 2) => {
    const t = (task: RunningTask): Promise<unknown> =>
      new Promise<() => unknown>((end) => starts.push({ path: node.path, task, atMs: world.nowMs, end })).then(
        (outcome) => outcome(),
      );
    return world.settle(tasks(node).work({ t }, { slots, finishOnStop: false }));
  };
  const started = async (count: number): Promise<Start> => {
    await world.until(() => starts.length >= count, `start ${count}`);
    return starts[count - 1] as Start;
  };
  /** Stops the node's process for longer than a lease. */
  const stall = async (node: Node, meanwhile = (): unknown => null): Promise<void> => {
    world.processOf(node).stop();
    await world.run(2 * LEASE_MS);
    await meanwhile();
    world.processOf(node).continue();
    await world.run(4 * LEASE_MS);
  };
  const explain = () => world.settle(tasks(b).explain("x"));
  const create = (terms: object = {}) => world.settle(tasks(b).create({ type: "t", id: "x", ...terms }));
  const worker = await work(a);
  return { world, shop, a, b, worker, starts, warnings, work, started, stall, explain, create };
}

function fail(): never {
  throw new Error("bad file");
}

test("a task stays with its handler through outages of the root, and keeps its permit", async () => {
  const { world, shop, b, starts, work, started, stall, explain, create } = await setUp({ interruptionsMax: 1 });
  const limit = { key: "k", max: 1 };
  const { result } = await create({ limit });
  const first = await started(1);
  await create({ id: "y", limit });
  await work(b);
  for (let outages = 0; outages < 3; outages += 1) await stall(shop);
  expect(starts).toHaveLength(1);
  expect(await explain()).toMatchObject({ state: "running", interruptions: 0 });
  await world.settle(first.task.progress("half"));
  expect(await explain()).toMatchObject({ progress: "half" });
  first.end(() => "done");
  expect(await world.settle(result)).toBe("done");
  expect((await started(2)).task.id).toBe("y");
});

test("a handler that throws after its lease has ended uses no attempt, and counts no crash", async () => {
  const { shop, warnings, started, stall, explain, create } = await setUp();
  await create({ retry: { maxAttempts: 1 } });
  const first = await started(1);
  await stall(shop, () => first.end(fail));
  const second = await started(2);
  await stall(shop);
  second.end(fail);
  await started(3);
  expect(await explain()).toMatchObject({ state: "running", attempts: 0, interruptions: 0 });
  expect(warnings).toContainEqual(expect.objectContaining({ event: "task.interrupted", task: "x" }));
});

test("a result after a lost lease counts if the handler has never read its signal", async () => {
  const { world, shop, started, stall, create } = await setUp();
  const { result } = await create();
  const first = await started(1);
  await stall(shop);
  first.end(() => "whole");
  expect(await world.settle(result)).toBe("whole");
});

test.for(["shop", "a"] as const)(
  "a handler that returns on its signal after a stall of %s is repeated, and uses no attempt",
  async (stalled) => {
    const { world, started, stall, create, ...nodes } = await setUp();
    const { result } = await create({ retry: { maxAttempts: 1 } });
    const first = await started(1);
    first.task.signal.addEventListener("abort", () => first.end(() => "half"));
    await stall(nodes[stalled]);
    (await started(2)).end(() => "whole");
    expect(await world.settle(result)).toBe("whole");
  },
);

test("a workflow step that returns on its signal after an outage is repeated", async () => {
  const { world, shop, a, stall } = await setUp();
  let runs = 0;
  const load = ({ signal }: StepContext): unknown =>
    (runs += 1) > 1 ? "whole" : new Promise((end) => signal.addEventListener("abort", () => end("half")));
  await world.settle(workSteps(a, { load }, { capabilities: ["disk"] }));
  const flows = workflows(shop);
  const id = await world.settle(
    flows.start({ name: "import", steps: [{ id: "load", type: "load", needs: ["disk"] }] }),
  );
  await world.until(() => runs === 1, "the first run");
  await stall(a);
  expect((await world.settle(flows.result(id))).steps["load"]?.result).toBe("whole");
});

test.for([
  { isAtOnce: true, throws: false },
  { isAtOnce: false, throws: false },
  { isAtOnce: true, throws: true },
  { isAtOnce: false, throws: true },
])("a handler that is cut short every time ends as dead: %o", async ({ isAtOnce, throws }) => {
  const outcome = throws ? fail : () => "half";
  const { a, starts, started, stall, explain, create } = await setUp();
  await create({ retry: { maxAttempts: 1 } });
  for (let count = 1; count <= 4; count += 1) {
    const start = await started(count);
    start.task.signal.addEventListener("abort", () => isAtOnce && start.end(outcome));
    await stall(a);
    start.end(outcome);
  }
  await stall(a);
  expect(await explain()).toMatchObject({ state: "dead", failures: [{ code: "LEASE_LOST" }] });
  expect(starts).toHaveLength(4);
});

test.each([
  [true, "waiting"],
  [false, "completed"],
])("a handler that returns during a stop is repeated only if it has read its signal: %s", async (reads, state) => {
  const { world, a, started, explain, create } = await setUp();
  await create();
  const first = await started(1);
  const stopped = a.stop();
  await world.run(100);
  first.end(() => reads && first.task.signal.aborted);
  await world.settle(stopped);
  expect(await explain()).toMatchObject({ state });
});

test("a worker that is closing keeps its task through an outage", async () => {
  const { world, shop, b, worker, starts, work, started, stall, create } = await setUp();
  const { result } = await create();
  const first = await started(1);
  const closed = worker.close();
  await work(b);
  await stall(shop);
  first.end(() => "done");
  expect(await world.settle(Promise.all([result, closed]))).toEqual(["done", undefined]);
  expect(starts).toHaveLength(1);
});

test("a task that returns to a stalled worker adopts the running handler, and its crash is taken back", async () => {
  const { world, a, starts, started, stall, explain, create } = await setUp();
  const { result } = await create();
  const first = await started(1);
  for (let stalls = 0; stalls < 7; stalls += 1)
    await stall(a, async () => expect(await explain()).toMatchObject({ state: "waiting", interruptions: 1 }));
  expect(await explain()).toMatchObject({ state: "running", interruptions: 0 });
  first.end(() => "done");
  expect([await world.settle(result), starts.length]).toEqual(["done", 1]);
});

test.for([
  { state: "completed", outcome: (): unknown => "done" },
  { state: "dead", outcome: fail },
])("a handler that ends while the root takes its task back makes it $state", async ({ state, outcome }) => {
  const { world, a, starts, started, stall, explain, create } = await setUp();
  await create({ retry: { maxAttempts: 1 } });
  const first = await started(1);
  world.processOf(a).stop();
  first.end(outcome);
  await stall(a);
  expect([await explain(), starts.length]).toMatchObject([{ state, interruptions: 0 }, 1]);
});

test("a result waits for its task to come back from another worker", async () => {
  const { world, a, b, starts, work, started, stall, create } = await setUp();
  const { result } = await create();
  const first = await started(1);
  await work(b);
  await stall(a);
  first.end(() => "first");
  await world.run(2 * LEASE_MS);
  await stall(b);
  expect([await world.settle(result), starts.map(({ path }) => path)]).toEqual(["first", ["shop.a", "shop.b"]]);
});

test("a task that was redriven meanwhile waits for the old handler, and does not get its result", async () => {
  const { world, a, b, starts, started, stall, create } = await setUp();
  await create({ timeoutMs: 60_000 });
  const first = await started(1);
  await stall(a, () => world.settle(tasks(b).cancel("x")).then(() => world.settle(tasks(b).redrive("x"))));
  expect(starts).toHaveLength(1);
  first.end(() => "old");
  (await started(2)).end(() => "new");
  expect(await world.settle(tasks(b).result("x"))).toBe("new");
});

test("an attempt still times out when its lease has ended", async () => {
  const { world, shop, started, stall, explain, create } = await setUp();
  await create({ timeoutMs: 1.5 * LEASE_MS, retry: { maxAttempts: 1 } });
  const first = await started(1);
  await stall(shop);
  first.end(() => "late");
  await world.run(LEASE_MS);
  expect(await explain()).toMatchObject({ state: "dead", failures: [{ code: "TIMED_OUT" }] });
});

test("a retry waits for the handler that has timed out, and then has its whole timeout", async () => {
  const { world, starts, started, create } = await setUp();
  const { result } = await create({ timeoutMs: 1_000, retry: { maxAttempts: 2, initialDelayMs: 0 } });
  const first = await started(1);
  await world.run(5_000);
  expect(starts).toHaveLength(1);
  first.end(() => "late");
  const second = await started(2);
  await world.run(900);
  second.end(() => "done");
  expect(await world.settle(result)).toBe("done");
});

test("a write that has waited for its lease for longer than a lease lasts gets another one", async () => {
  const { world, b, stall } = await setUp();
  const writing = stores(b).put("key", 1);
  writing.catch(() => {});
  await stall(b);
  await expect(world.settle(writing)).resolves.toBeDefined();
});

test("a suspected task whose result is already known does not wait to run alone", async () => {
  const { world, a, b, shop, work, started, stall, create } = await setUp({ interruptionsMax: 1 });
  await create();
  const first = await started(1);
  await stall(a, async () => {
    await work(b, 1);
    await started(2);
  });
  first.end(() => "done");
  await create({ id: "long" });
  await started(3);
  world.kill(b);
  expect(await world.settle(tasks(shop).result("x"), 5 * LEASE_MS)).toBe("done");
});
