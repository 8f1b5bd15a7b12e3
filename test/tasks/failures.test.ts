/** Timeouts, retries, what is kept and logged of a failure, and results that come late. */
import { expect, test } from "vitest";
import { sleep } from "../../src/base/async/sleep.js";
import { HandlerError } from "../../src/index.js";
import { type RunningTask, tasks } from "../../src/services.js";
import { forever, gate } from "../tree/node/kit.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";

const ONCE = { retry: { maxAttempts: 1 } };
const fail = (): Promise<never> => Promise.reject(new Error("no"));
const untilAborted = ({ signal }: RunningTask): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error)));

test.for(ENGINES)("$name: a timeout starts with the handler, not while the task is prefetched", async (engine) => {
  const { world, shop, a } = await hostedTree({ engine });
  await world.settle(tasks(a).work({ t: () => sleep(a.clock, 2_000) }, { prefetch: 3 }));
  const create = () => tasks(shop).create({ type: "t", timeoutMs: 3_000, ...ONCE });
  const created = await world.settle(Promise.all(Array.from({ length: 4 }, create)));
  expect(await world.settle(Promise.all(created.map(({ result }) => result)))).toHaveLength(4);
});

test("every failed attempt is logged once with its stack, a timeout too, and a cancellation is not", async () => {
  const { world, shop } = await hostedTree();
  const lines: object[] = [];
  const ignore = (): void => {};
  const logger = { debug: ignore, info: ignore, warn: ignore, error: (fields: object) => void lines.push(fields) };
  await world.settle(tasks(world.client({ logger })).work({ fail, hang: untilAborted }));
  const board = tasks(shop);
  await world.failure((await world.settle(board.create({ type: "fail", retry: { maxAttempts: 2 } }))).result);
  await world.failure((await world.settle(board.create({ type: "hang", timeoutMs: 50, ...ONCE }))).result);
  await world.settle(board.create({ type: "hang", id: "cancelled" }));
  await world.settle(board.cancel("cancelled"));
  await world.run(100);
  const err = { stack: expect.stringContaining("failures.test.ts") as string };
  expect(lines).toMatchObject([
    { event: "task.failed", type: "fail", attempt: 1, err },
    { event: "task.failed", type: "fail", attempt: 2, err },
    { event: "task.failed", type: "hang", attempt: 1 },
  ]);
});

test.for(ENGINES)("$name: a dead task keeps its cause, and outlasts successes", async (engine) => {
  const { world, shop, a } = await hostedTree({ engine, tasks: { endedMax: 2, endedMs: 1_000 } });
  const board = tasks(shop);
  const error = new TypeError("fetch failed", { cause: new Error("certificate has expired") });
  const call = ({ token }: RunningTask) => (token === first ? Promise.reject(error) : "done");
  let first = 0;
  await world.settle(tasks(a).work({ call: (task) => ((first ||= task.token), call(task)), ok: () => 1 }));
  const create = () => world.settle(board.create({ type: "call", input: 7, idempotencyKey: "k", ...ONCE }));
  const { id, result } = await create();
  const failure = { name: "TypeError", cause: { message: "certificate has expired" } };
  expect(await world.failure(result)).toMatchObject({ state: "dead", failure });
  for (let each = 0; each < 5; each += 1) await world.settle((await world.settle(board.create({ type: "ok" }))).result);
  await world.run(5_000);
  expect(await world.settle(board.get(id))).toMatchObject({ state: "dead", input: 7, failures: [failure] });
  expect(await world.settle(board.list())).toMatchObject([{ id }]);
  expect(await create()).toMatchObject({ id, isNew: false });
  await world.settle(board.redrive(id));
  expect(await world.settle(board.result(id))).toBe("done");
});

test.for<readonly [string, object, unknown, readonly number[]]>([
  ["the default policy", {}, new HandlerError("BUSY"), [1, 2]],
  ["a capped policy", { maxAttempts: 4, exponentialBase: 3, maxDelayMs: 5_000 }, new Error("no"), [1, 3, 5]],
  ["retryAfterMs", { maxDelayMs: 1_000 }, Object.assign(new Error("429"), { retryAfterMs: 7_000 }), [7, 7]],
  ["retryable: false", {}, new HandlerError("DECLINED", { retryable: false }), []],
  ["nonRetryable", { nonRetryable: ["RangeError"] }, new RangeError("no"), []],
])("%s decides the seconds between attempts", async ([, retry, thrown, seconds]) => {
  const { world, shop, a } = await hostedTree();
  const starts: number[] = [];
  await world.settle(tasks(a).work({ t: () => (starts.push(world.nowMs), Promise.reject(thrown as Error)) }));
  await world.failure((await world.settle(tasks(shop).create({ type: "t", retry }))).result);
  expect(starts.slice(1).map((atMs, index) => Math.round((atMs - (starts[index] ?? 0)) / 1_000))).toEqual(seconds);
});

test("a retry prefers another idle worker, but does not wait for a busy one", async () => {
  const { world, shop, a, b } = await hostedTree();
  for (const node of [a, b]) {
    const t = ({ attempt }: RunningTask) => (attempt === 1 ? fail() : node.path);
    await world.settle(tasks(node).work({ t, backup: forever }));
  }
  const retried = async (prefers = {}) => {
    const { id, result } = await world.settle(tasks(shop).create({ type: "t", prefers }));
    return [await world.settle(result), (await world.settle(tasks(shop).explain(id))).failures[0]?.worker];
  };
  expect(new Set(await retried()).size).toBe(2);
  await world.settle(tasks(shop).create({ type: "backup" }));
  expect(new Set(await retried()).size).toBe(1);
});

test("a failure without a delay can be claimed at once, and the trail has durations and lost claims", async () => {
  const { world, shop, a, b } = await hostedTree();
  const [one, other] = await world.settle(
    Promise.all([tasks(a).work({}, { types: ["t"] }), tasks(b).work({}, { types: ["t"] })]),
  );
  await world.settle(tasks(shop).create({ type: "t", id: "x", retry: { initialDelayMs: 0 } }));
  const claim = await world.settle(one.claim("x"));
  expect(await world.settle(other.claim("x"))).toBeNull();
  await world.run(2_000);
  expect(await world.settle(Promise.all([claim?.fail("no"), one.claim("x")]))).toMatchObject([
    undefined,
    { attempt: 2 },
  ]);
  const read = async () => {
    const entries = [];
    for await (const entry of tasks(shop).trail({ what: "task." })) entries.push(entry);
    return entries;
  };
  const [, , lost, failed] = await world.settle(read());
  expect(lost).toMatchObject({ what: "task.claimLost", worker: "shop.b", message: "shop.a has it" });
  expect(failed?.durationMs).toBeGreaterThanOrEqual(2_000);
  expect((await world.settle(tasks(shop).stats())).claims).toMatchObject({ count: 2, lost: 1 });
});

test.for(ENGINES)("$name: only the task that kills its process dies, also beside another worker", async (engine) => {
  const { world, shop } = await hostedTree({ engine, tasks: { interruptionsMax: 2 } });
  const start = async (): Promise<void> => {
    const client = world.client();
    const poison = () => sleep(client.clock, 500).then(() => (world.kill(client), void start(), forever()));
    const healthy = () => sleep(client.clock, 3_000);
    await Promise.all([
      tasks(client).work({ poison, resize: healthy }, { slots: 4 }),
      tasks(client).work({ mail: healthy }),
    ]);
  };
  const types = ["resize", "poison", "resize", "mail"];
  const created = await world.settle(Promise.all(types.map((type) => tasks(shop).create({ type }))));
  await world.settle(start());
  const ends = await world.settle(Promise.allSettled(created.map(({ result }) => result)), 200_000);
  expect(ends.map(({ status }) => status)).toEqual(["fulfilled", "rejected", "fulfilled", "fulfilled"]);
});

test("a task that runs alone can still wait for a subtask at its own worker", async () => {
  const { world, shop, a, b } = await hostedTree({ tasks: { interruptionsMax: 1 } });
  await world.settle(tasks(a).work({ parent: () => (world.kill(a), forever()) }));
  const { result } = await world.settle(tasks(shop).create({ type: "parent" }));
  const parent = async () => (await tasks(b).create({ type: "child" })).result;
  await world.settle(tasks(b).work({ parent, child: () => "done" }, { slots: 2 }));
  expect(await world.settle(result, 100_000)).toBe("done");
});

test("finishOnStop lets a handler finish before its signal aborts", async () => {
  const { world, shop, a } = await hostedTree();
  const started = gate();
  const t = ({ signal }: RunningTask) => (started.open(), sleep(a.clock, 1_000).then(() => signal.aborted));
  await world.settle(tasks(a).work({ t }, { finishOnStop: true }));
  const { result } = await world.settle(tasks(shop).create({ type: "t" }));
  await world.settle(started.opened);
  await world.settle(a.stop());
  expect(await world.settle(result)).toBe(false);
});

test("undefined in a returned list becomes null, and a huge value names the root's limit", async () => {
  const { world, shop, a } = await hostedTree({ tasks: { valueBytesMax: 100_000 } });
  let huge: unknown = "x";
  for (let level = 0; level < 50; level += 1) huge = [huge, huge];
  await world.settle(tasks(a).work({ list: () => ({ sent: [undefined, 1] }), huge: () => huge }));
  const run = async (type: string, input?: unknown) => (await tasks(shop).create({ type, input })).result;
  expect(await world.settle(run("list"))).toEqual({ sent: [null, 1] });
  expect(String(await world.failure(run("huge")))).toContain(
    "attempt 1 failed: the handler has run, but its result cannot be stored: result is larger than 100000 bytes",
  );
  expect(await world.failure(run("list", huge))).toMatchObject({
    reason: "TOO_LARGE",
    details: { valueBytesMax: 100_000 },
  });
});

test("every call ends with its timeoutMs while there is no root", async () => {
  const { world, shop, a } = await hostedTree({ leaseMs: 60_000 });
  const board = tasks(a);
  const worker = await world.settle(board.work({}, { types: ["t"], slots: 4 }));
  await world.settle(Promise.all([1, 2, 3].map(() => board.create({ type: "t" }))));
  const [one, two, three] = await world.settle(Promise.all([worker.next(), worker.next(), worker.next()]));
  world.kill(shop);
  const wait = { timeoutMs: 300 };
  const calls = [
    ...(["explain", "get", "owner", "values", "redrive", "result", "worker"] as const).map((name) =>
      (board[name] as (id: string, options: object) => Promise<unknown>)("x", wait),
    ),
    ...(["list", "queues", "blockers", "workers", "paused", "stats", "redriveMany"] as const).map((name) =>
      board[name](wait),
    ),
    ...(["cancel", "pause", "resume"] as const).flatMap((name) => [board[name]("x", wait), board[name]("x", {}, wait)]),
    board.create({ type: "t" }, wait),
    board.push("w", { type: "t" }, wait),
    board.assign("x", "w", wait),
    board.resolve("x", 1, wait),
    board.cancelMany({ type: "t" }, wait),
    board.work({ u: () => 1 }, {}, wait),
    board.witness(() => {}, {}, wait),
    board.trail(wait)[Symbol.asyncIterator]().next(),
    worker.update({ capabilities: [] }, wait),
    worker.claim("x", wait),
    worker.blocked({ message: "stuck" }, wait),
    one.blocked({ message: "stuck" }, wait),
    one.complete(1, wait),
    two.fail("no", {}, wait),
    three.release(wait),
    worker.close(wait),
  ];
  const ends = await world.settle(Promise.all(calls.map((call) => call.catch((error: unknown) => error))), 1_000);
  expect(ends).toMatchObject(calls.map(() => ({ code: "WAIT_TIMED_OUT" })));
});
