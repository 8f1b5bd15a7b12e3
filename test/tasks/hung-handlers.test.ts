/** Handlers that ignore their signal: after a timeout, after a cancellation, and at a stop. */
import { expect, test } from "vitest";
import { memoryLog, type Node } from "../../src/index.js";
import { readGauges } from "../../src/operations/telemetry/gauges.js";
import { hosting, type RunningTask, tasks, type WorkOptions } from "../../src/services.js";
import { World } from "../tree/node/kit.js";
import { findings } from "../support/findings.js";

const GRACE_MS = 5_000;
const ONCE = { timeoutMs: 1_000, retry: { maxAttempts: 1 } };
const TWICE = { timeoutMs: 1_000, retry: { maxAttempts: 2, initialDelayMs: 0 } };
const LIMIT = { limit: { key: "k", max: 1 } };

interface Start {
  readonly task: RunningTask;
  readonly atMs: number;
  end(result: unknown): void;
}

async function setUp(options: WorkOptions = { slots: 2 }) {
  const world = new World();
  const lines: object[] = [];
  const ignore = (): void => {};
  const note = (fields: object): void => void lines.push(fields);
  const logger = { debug: ignore, info: ignore, warn: note, error: note };
  const shop = world.node({ path: "shop", ...hosting(memoryLog(), { leaseMs: 30_000 }) });
  const a = world.node({ path: "shop.a", logger, abandonedHandlersMax: 1 });
  const b = world.node({ path: "shop.b" });
  await world.settle(shop.start());
  await world.up(shop, a, b);
  const starts: Start[] = [];
  const t = (task: RunningTask) => new Promise((end) => starts.push({ task, atMs: world.nowMs, end }));
  const work = (node: Node) => world.settle(tasks(node).work({ t }, options));
  const started = async (count: number): Promise<Start> => {
    await world.until(() => starts.length >= count, `start ${count}`);
    return starts[count - 1] as Start;
  };
  const board = tasks(shop);
  const create = (id: string, terms: object = {}) => world.settle(board.create({ type: "t", id, ...terms }));
  const explain = (id: string) => world.settle(board.explain(id));
  const logged = (event: string) => lines.filter((line) => "event" in line && line.event === event);
  await work(a);
  return { world, shop, a, b, board, starts, work, started, create, explain, logged };
}

test.each([
  ["its key", { slots: 2 }, LIMIT],
  ["a slot", { slots: 1 }, {}],
])("a timed-out handler holds %s for the grace period, and explain names it", async (what, options, terms) => {
  const { world, started, create, explain, logged } = await setUp(options);
  await create("hung", { ...ONCE, ...terms });
  await create("next", terms);
  const first = await started(1);
  await world.run(2_000);
  expect(first.task.signal.reason).toMatchObject({ code: "TASK_REVOKED", reason: "timeout" });
  expect((await explain("next")).explanation).toContain(`holds ${what}: task hung at shop.a`);
  expect((await started(2)).atMs - first.atMs).toBeCloseTo(1_000 + GRACE_MS, -3);
  expect(logged("handler.abandoned")).toMatchObject([{ kind: "task", name: "t", id: "hung" }]);
});

test("an abandoned handler frees its slot for a prefetched task, and not again when it ends", async () => {
  const { world, starts, started, create } = await setUp({ slots: 1, prefetch: 2 });
  await create("hung", ONCE);
  await create("next");
  await create("last");
  await started(2);
  starts[0]?.end("late");
  await world.run(1_000);
  expect(starts).toHaveLength(2);
});

test("a retry on another worker waits until the timed-out handler ends", async () => {
  const { world, b, starts, work, started, create, explain } = await setUp();
  await create("x", TWICE);
  const first = await started(1);
  await work(b);
  await world.run(3_000);
  expect(starts).toHaveLength(1);
  expect((await explain("x")).explanation).toContain("its handler still runs at shop.a");
  const endedMs = world.nowMs;
  first.end("late");
  expect((await started(2)).atMs - endedMs).toBeLessThan(500);
});

test("a retry keeps its own delay when the timed-out handler ends early", async () => {
  const { world, started, create } = await setUp();
  await create("x", { timeoutMs: 1_000, retry: { initialDelayMs: 3_000 } });
  const first = await started(1);
  await world.run(1_500);
  first.end("late");
  expect((await started(2)).atMs - first.atMs).toBeCloseTo(4_000, -3);
});

test("a retry starts after one grace period, which is the timeout if that is longer", async () => {
  const { started, create, logged } = await setUp();
  await create("x", { ...TWICE, timeoutMs: 8_000 });
  const [first, second] = [await started(1), await started(2)];
  expect(second.atMs - first.atMs).toBeCloseTo(16_000, -3);
  expect(logged("task.overlapped")).toEqual([]);
});

test("a cancelled handler keeps its key until its timeout and grace period have passed", async () => {
  const { world, board, started, create, logged } = await setUp();
  await create("x", { timeoutMs: 8_000, ...LIMIT });
  await create("next", LIMIT);
  const first = await started(1);
  await world.settle(board.cancel("x"));
  expect((await started(2)).atMs - first.atMs).toBeCloseTo(16_000, -3);
  expect(first.task.signal.reason).toMatchObject({ code: "TASK_REVOKED", reason: "cancelled" });
  expect(logged("task.failed")).toEqual([]);
});

test.each([1, 2])("a retry by hand waits one grace period for a cancelled handler, with %i workers", async (count) => {
  const { world, b, board, work, started, create } = await setUp({ slots: 3 - count });
  await create("x");
  await started(1);
  if (count === 2) await work(b);
  await world.settle(board.cancel("x"));
  await world.settle(board.redrive("x"));
  const redrivenMs = world.nowMs;
  expect((await started(2)).atMs - redrivenMs).toBeCloseTo(GRACE_MS, -3);
});

test("abandoned handlers show in the metric and in doctor, and fail liveness until they end", async () => {
  const { world, shop, a, starts, create } = await setUp();
  await create("x", ONCE);
  await create("y", ONCE);
  await world.run(2_000 + GRACE_MS);
  expect(a.health).toMatchObject({ live: false, ready: true, why: expect.stringContaining("2 abandoned handlers") });
  expect(await readGauges(a)).toContainEqual(["handlers.abandoned", 1, "task", "t"]);
  expect(await world.settle(findings(shop, "handlers"))).toMatchObject([
    { status: "warn", found: "shop.a still runs 2 abandoned handlers", cure: expect.stringContaining("task x (t)") },
  ]);
  for (const start of starts) start.end("late");
  await world.run(10);
  expect(a.health).toEqual({ live: true, ready: true, why: "" });
  expect(await world.settle(findings(shop, "handlers"))).toEqual([]);
});

test.each([1, 1_000, 15_000])("a stop of %i ms hands the task over, and counts as nothing", async (timeoutMs) => {
  const { world, a, b, work, started, create, explain, logged } = await setUp({ prefetch: 1, finishOnStop: true });
  await create("x", LIMIT);
  await create("prefetched");
  const first = await started(1);
  await world.settle(a.stop({ timeoutMs }));
  expect(first.task.signal.reason).toMatchObject({ code: "NODE_ENDED" });
  expect(logged("handler.leftBehind")).toMatchObject([{ kind: "task", name: "t", id: "x" }]);
  expect(logged("user.failed")).toEqual([]);
  await work(b);
  for (const id of ["x", "prefetched"])
    expect(await explain(id)).toMatchObject({ worker: "shop.b", state: "running", attempts: 0, interruptions: 0 });
});

test("a handler that ends soon after the signal of a stop keeps its result, without a warning", async () => {
  const { world, a, started, create, explain, logged } = await setUp();
  await create("x");
  const first = await started(1);
  const stopping = a.stop({ timeoutMs: 10_000 });
  await world.run(1_000);
  first.end("done");
  await world.settle(stopping);
  expect([(await explain("x")).state, logged("handler.leftBehind")]).toEqual(["completed", []]);
});
