/** What the board refuses, and that it says which value broke which rule. */
import { expect, test } from "vitest";
import { memoryLog } from "../../src/index.js";
import { hosting, tasks } from "../../src/services.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";

test("wrong options are refused at the call, by name", async () => {
  const { world, shop, a, b } = await hostedTree();
  const board = tasks(a);
  const create = (options: object) => () => board.create({ type: "t", ...options });
  const calls: Readonly<Record<string, () => Promise<unknown>>> = {
    type: create({ type: "two\nlines" }),
    id: create({ id: "x".repeat(513) }),
    idempotencyKey: create({ idempotencyKey: "\ud800" }),
    needs: create({ needs: "gpu" }),
    "needs.gpu": create({ needs: { gpu: null } }),
    "needs.memory.minimum": create({ needs: { memory: { minimum: 8 } } }),
    "needs.cores": create({ needs: { cores: { min: 8, max: 4 } } }),
    "prefers.region": create({ prefers: { region: [] } }),
    "limit.max": create({ limit: { key: "k", max: 0 } }),
    priority: create({ priority: 10 }),
    retries: create({ retries: 1 }),
    delayMs: create({ delayMs: -1 }),
    worker: () => board.push("", { type: "t" }),
    handlers: () => board.work({}),
    "handlers.t": () => board.work({ t: 1 as never }),
    "capabilities.gpu": () => board.work({ t: () => 1 }, { capabilities: { gpu: Number.NaN } }),
    state: () => board.list({ state: "failed" as never }),
    limit: () => board.workers({ limit: -1 }),
    reason: () => board.cancel("1", 5 as never),
    sink: () => board.witness(null as never),
    "tasks.claimTimeoutMs": async () => hosting(memoryLog(), { tasks: { claimTimeoutMs: 2 ** 31 } }),
    "tasks.valueBytesMax": async () => hosting(memoryLog(), { tasks: { valueBytesMax: 1e6 } }),
  };
  for (const [option, call] of Object.entries(calls)) {
    expect(await world.failure(call())).toMatchObject({ code: "INVALID_OPTION", option });
  }
  expect(String(await world.failure(create({ input: { seen: new Set() } })()))).toContain(
    "input.seen is an instance of Set",
  );
  expect(await world.settle(board.list())).toEqual([]);
  await world.end(a, b);
  await world.end(shop);
});

test.for(ENGINES)("$name: the board says why it refuses, and keeps what it had accepted", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine, tasks: { tasksMax: 3 } });
  const board = tasks(b);
  const refuses = async (call: Promise<unknown>, reason: string, text: string): Promise<void> =>
    expect(await world.failure(call)).toMatchObject({ reason, message: expect.stringContaining(text) });
  const worker = await world.settle(tasks(a).work({}, { types: ["t"] }));
  await refuses(board.work({ t: () => 1 }, { id: "shop.a" }), "FOREIGN_WORKER", "registered by shop.a");
  await refuses(board.push("shop.a", { type: "t" }), "NO_HANDLER", "with next() or claim()");
  await refuses(board.create({ type: "u", ifUnrunnable: "refuse" }), "NO_HANDLER", "handles u");
  await refuses(board.create({ type: "t", needs: ["gpu"], ifUnrunnable: "refuse" }), "UNKNOWN_CAPABILITY", "has gpu");
  await refuses(board.create({ type: "t", input: new Uint8Array(2e6) }), "TOO_LARGE", "pass a reference");
  for (const ask of ["owner", "result", "cancel", "redrive"] as const)
    await refuses(board[ask]("x"), "UNKNOWN_TASK", "no task x");
  await refuses(worker.claim("x"), "UNKNOWN_TASK", "no task x");
  await world.settle(board.create({ type: "t", idempotencyKey: "order" }));
  await world.settle(
    Promise.all([board.create({ type: "t", id: "-" }), board.create({ type: "t", id: "gpu", needs: ["gpu"] })]),
  );
  await refuses(board.create({ type: "t" }), "TOO_MANY_TASKS", "tasksMax");
  const same = await world.settle(tasks(shop).create({ type: "t", idempotencyKey: "order" }));
  const task = await world.settle(worker.next());
  await refuses(worker.claim("gpu"), "NOT_ABLE", "it needs gpu");
  await refuses(worker.claim("-"), "NO_ROOM", "0 of 1 slots");
  await refuses(task.complete("x".repeat(70_000)), "TOO_LARGE", "result has");
  await world.settle(task.complete({ file: "report.txt" }));
  expect([same.isNew, await world.settle(same.result)]).toEqual([false, { file: "report.txt" }]);
  await world.end(a, b);
  await world.end(shop);
});

test.for<readonly [string, () => unknown, string]>([
  [
    "a result that cannot travel",
    () => new Map(),
    "attempt 1 failed: the handler has run, but its result cannot be stored: result is an instance of Map",
  ],
  [
    "a result that is too large",
    () => "x".repeat(70_000),
    "attempt 1 failed: the handler has run, but its result cannot be stored: result has about",
  ],
  ["an error that could not travel", () => Promise.reject(new Error("\ud800".repeat(1e6))), "attempt 3 failed"],
  [
    "the loss of another lease",
    () => Promise.reject(Object.assign(new Error("x"), { code: "LEASE_LOST" })),
    "attempt 3",
  ],
])("%s ends its task, and says why", async ([, odd, text]) => {
  const { world, shop, a, b } = await hostedTree();
  await world.settle(tasks(a).work({ odd }));
  const { result } = await world.settle(tasks(b).create({ type: "odd" }));
  expect(String(await world.failure(result))).toContain(text);
  await world.end(a, b);
  await world.end(shop);
});
