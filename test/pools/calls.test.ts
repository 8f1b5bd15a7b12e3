/** What becomes of calls through a pool while members are full, fail, drain and die. */
import { describe, expect, it } from "vitest";
import { HandlerError, type HandlerContext, pool, poolAt } from "../../src/index.js";
import { Stage } from "./kit.js";

const throwing = (reason: Error) => ({ commands: { work: () => Promise.reject(reason) } });
const failures = (answers: string[]): number => answers.filter((answer) => answer.startsWith("failed")).length;

describe("a call that has not started", () => {
  it("goes to another member at once if it crosses a member's farewell", async () => {
    const stage = new Stage();
    const a = await stage.join("a");
    await stage.join("b");
    const { nowMs } = stage;
    void a.stop();
    expect(await stage.all(stage.work(), stage.work())).toEqual(["b", "b"]);
    expect(stage.nowMs).toBe(nowMs);
  });

  it("is taken back from the link of a member that falls silent", async () => {
    const stage = new Stage();
    stage.processOf(await stage.join("a", { queueMax: 1 })).stop();
    const [sent, unsent] = [stage.work(), stage.work()];
    await stage.join("b");
    expect(await stage.settle(unsent, 4_000)).toBe("b");
    expect(await stage.settle(sent)).toBe("unknown EXECUTOR_LOST");
  });

  it("goes to nobody else once it is cancelled", async () => {
    const stage = new Stage();
    const a = await stage.join("a");
    await stage.join("b");
    const controller = new AbortController();
    void a.drain();
    void stage.work(0, { signal: controller.signal });
    controller.abort();
    await stage.run(100);
    expect(stage.runs).toEqual([]);
  });
});

it("of the calls of a member that dies, only the idempotent one runs again", async () => {
  const stage = new Stage();
  const a = await stage.join("a");
  const calls = [stage.work(500), stage.work(500, { idempotent: true })];
  await stage.join("b");
  stage.kill(a);
  await stage.run(4_000);
  expect(await stage.states()).toEqual({ a: "suspect", b: "serving" });
  expect(await stage.all(...calls)).toEqual(["unknown EXECUTOR_LOST", "b"]);
  expect(stage.runs).toEqual(["a", "a", "b"]);
  expect(stage.shop.status.nodes).toBe(3);
});

describe("one commandId", () => {
  const commandId = "order-1";

  it("runs once: at the same time, later, and after its member has left", async () => {
    const stage = new Stage();
    const a = await stage.join("a");
    await stage.join("b");
    expect(await stage.all(stage.work(50, { commandId }), stage.work(50, { commandId }))).toEqual(["a", "a"]);
    await stage.end(a);
    expect(await stage.inTurn(2, { commandId })).toEqual(["a", "a"]);
    expect(stage.runs).toEqual(["a"]);
  });

  it("stays unknown after its member died, also if the node made the id", async () => {
    const stage = new Stage();
    stage.kill(await stage.join("a"));
    const lost = await stage.settle(stage.shop.tryCommand("orders", "work"));
    await stage.join("b");
    expect(await stage.inTurn(1, { commandId: lost.commandId })).toEqual(["unknown EXECUTOR_LOST"]);
    expect(await stage.inTurn(2, { commandId: lost.commandId, idempotent: true })).toEqual(["b", "b"]);
    expect(stage.runs).toEqual(["b"]);
  });

  it("goes on for one caller when others cancel or time out", async () => {
    const stage = new Stage();
    await stage.join("a");
    const controller = new AbortController();
    const calls = [{ signal: controller.signal }, { timeoutMs: 10 }, {}].map((each) =>
      stage.work(50, { commandId, ...each }),
    );
    controller.abort();
    expect(await stage.all(...calls)).toEqual(["cancelled CANCELLED", "timedOut DEADLINE_EXCEEDED", "a"]);
  });
});

describe("calls that wait in the pool", () => {
  it("go in order to whichever member is free first; urgent ones do not wait", async () => {
    const stage = new Stage({ callsPerMemberMax: 1 });
    await stage.join("a");
    await stage.join("b");
    const ended: number[] = [];
    const calls = [1_000, 30, 20, 10].map((ms) => stage.work(ms).finally(() => ended.push(ms)));
    await stage.settle(stage.work(0, { urgent: true }), 1);
    expect(await stage.all(...calls)).toEqual(["a", "b", "b", "b"]);
    expect(ended).toEqual([30, 20, 10, 1_000]);
  });

  it("are bounded, and end by deadline and signal without having started", async () => {
    const stage = new Stage({}, { linkQueueMax: 2 });
    await stage.up(stage.shop);
    const controller = new AbortController();
    const calls = [stage.work(0, { timeoutMs: 50 }), stage.work(0, { signal: controller.signal }), stage.work()];
    const patient = stage.work(0, { onOverload: "wait" });
    controller.abort();
    expect(await stage.all(...calls)).toEqual([
      "notStarted DEADLINE_EXCEEDED",
      "notStarted CANCELLED",
      "notStarted OVERLOADED",
    ]);
    await stage.join("a");
    expect(await stage.settle(patient)).toBe("a");
    expect(stage.runs).toEqual(["a"]);
  });

  it("tell a caller elsewhere in time that they have not started, and what to do", async () => {
    const stage = new Stage();
    const gate = stage.node({ path: "shop.gate" });
    await stage.up(stage.shop, gate);
    expect(await stage.failure(gate.call("shop.orders", "work"))).toMatchObject({
      status: "notStarted",
      message: expect.stringContaining('0 of 1 members ready: start nodes at memberPath("shop.orders")'),
    });
  });

  it("do not hold up a parent that stops", async () => {
    const stage = new Stage();
    await stage.up(stage.shop);
    const calls = [stage.work(), stage.work(0, { idempotent: true })];
    const ready = poolAt(stage.shop, "shop.orders")
      .untilReady()
      .catch((error: unknown) => error);
    await stage.settle(stage.shop.stop(), 200);
    expect(await stage.all(...calls)).toEqual(["notStarted UNAVAILABLE", "notStarted UNAVAILABLE"]);
    expect(await ready).toMatchObject({ code: "UNAVAILABLE" });
  });
});

describe("a member that keeps failing", () => {
  it("is spared, tried once after the time, and spared again", async () => {
    const stage = new Stage();
    await stage.join("a", throwing(new Error("broken")));
    await stage.join("b");
    expect(failures(await stage.inTurn(20))).toBe(5);
    expect(stage.log.lines).toContainEqual(expect.objectContaining({ event: "pool.spared", id: "a" }));
    await stage.run(10_000);
    expect(failures(await stage.inTurn(20))).toBe(1);
  });

  it.each([
    ["a code of the application", new HandlerError("OUT_OF_STOCK"), {}, 10],
    ["a retryable code", new HandlerError("BUSY", { retryable: true }), {}, 5],
    ["a code of the system", Object.assign(new Error("no database"), { code: "ECONNREFUSED" }), {}, 5],
    ["sparing switched off", new Error("broken"), { spare: false }, 10],
  ] as const)("with %s", async (_, error, options, failed) => {
    const stage = new Stage(options);
    await stage.join("a", throwing(error));
    await stage.join("b");
    expect(failures(await stage.inTurn(20))).toBe(failed);
  });

  it("serves on if half are spared already, or nobody else is left", async () => {
    const stage = new Stage();
    await stage.join("a", throwing(new Error("broken")));
    const b = await stage.join("b", throwing(new Error("broken")));
    await stage.inTurn(20);
    expect(await stage.states()).toEqual({ a: "spared", b: "serving" });
    await stage.end(b);
    expect(await stage.states()).toEqual({ a: "serving" });
  });
});

describe("a pool of one", () => {
  it("keeps its member through a stall, and replaces a dead one", async () => {
    const stage = new Stage({ serving: "one" });
    const a = stage.processOf(await stage.join("a"));
    await stage.join("b");
    await stage.inTurn(1);
    a.stop();
    await stage.run(5_000);
    const during = stage.work();
    a.continue();
    expect(await stage.settle(during)).toBe("a");
    a.kill();
    await stage.run(8_000);
    expect(await stage.inTurn(1)).toEqual(["b"]);
  });

  it("lets a new process under the same id serve only when the older one has finished", async () => {
    const stage = new Stage({ serving: "one" });
    await stage.join("a", { queueMax: 1, concurrency: 1 });
    const calls = [stage.work(1_000), stage.work(), stage.work(), stage.work()];
    await stage.join("a");
    await stage.run(500);
    expect(stage.runs).toHaveLength(1);
    expect(await stage.all(...calls)).toEqual(["a", "a", "a", "a"]);
  });
});

it("a member calls its own pool, and does not pass its key on", async () => {
  const stage = new Stage();
  const tell = (_: unknown, { caller, meta }: HandlerContext) => ({ caller, meta });
  await stage.join("a", { commands: { tell, work: (_, { call }) => call("shop.orders", "tell") } });
  expect(await stage.inTurn(1, { key: "k", meta: { x: "1" } })).toEqual([
    { caller: "shop.orders.a", meta: { x: "1" } },
  ]);
});

it("a command to all children reaches one member of a pool", async () => {
  const stage = new Stage({}, { children: [pool("orders"), pool("prices")] });
  await stage.join("a");
  await stage.up(stage.node({ path: "shop.prices.p", commands: stage.commands }));
  await stage.settle(stage.shop.fanOut("*", "work").outcomes);
  expect(stage.runs.toSorted()).toEqual(["a", "p"]);
});

it("members get the document of the pool's parent, under its version", async () => {
  const stage = new Stage();
  const a = await stage.join("a");
  stage.shop.synchronize("first");
  expect(await stage.inTurn(1, { minSyncVersion: stage.shop.synchronize("second") })).toEqual(["a"]);
  expect(a.synced).toMatchObject({ version: 2, document: "second" });
});
