/**
 * Calls of which their callers were told wrongly, late or never, when two things came together: a handover and a full queue, a
 * cancel and a cut, a shared deadline and a line of calls. Each test is a failure that was.
 */
import { describe, expect, test } from "vitest";
import { CallTable, type CallTablePort } from "../../../../src/tree/calls/call-table.js";
import type { OutgoingCall } from "../../../../src/tree/calls/call-entry.js";
import type { Outcome } from "../../../../src/tree/calls/call.js";
import { forever, gate, World } from "../kit.js";

describe("handing calls on", () => {
  test("a call that the older process runs, and that waits for credit after a new session, is not given to the newer one", () => {
    const world = new World();
    const transmitted: string[] = [];
    const port = (name: string): CallTablePort => ({
      hasHadOthers: false,
      takesUrgent: true,
      clock: world.clock,
      queueMax: 10,
      absence: "",
      firstCredit: 0,
      transmit: ({ id }) => transmitted.push(`${name} ${id}`),
      transmitCancel: () => {},
      isFull: false,
      lostToBacklog: () => {},
    });
    const older = new CallTable(port("older"));
    const newer = new CallTable(port("newer"));
    const outcomes: Outcome[] = [];
    const content = {
      name: "pay",
      input: new Uint8Array(),
      deadlineAtMs: 60_000,
      idempotent: false,
      minSyncVersion: 0,
      meta: null,
      origin: null,
      urgent: false,
    };
    const call: OutgoingCall = {
      id: "one",
      target: "",
      content,
      sink: { progress: () => {}, settle: (outcome) => outcomes.push(outcome) },
    };
    older.opened({ sameExecutor: true });
    older.grant(1);
    older.submit(call);
    // A new session of the same process, whose queue is full.
    older.suspend();
    older.opened({ sameExecutor: true });
    newer.opened({ sameExecutor: false });
    newer.grant(10);
    older.followedBy(() => newer);
    expect(transmitted).toEqual(["older one"]);
  });

  test("the same with nodes: what the older process completes is not told to be unknown", async () => {
    const world = new World();
    const done = gate<string>();
    const shop = world.node({ path: "shop", children: [{ id: "a" }], commandTimeoutMs: 200_000 });
    const older = world.node({ path: "shop.a", concurrency: 1, queueMax: 1, commands: { pay: () => done.opened } });
    await world.up(shop, older);
    const outcomes = [shop.tryCommand("a", "pay"), shop.tryCommand("a", "pay")];
    await world.run(1_000);
    // The child hears nothing of its parent for a while, and announces itself anew.
    world.processOf(shop).passes = ({ subject }) => subject.endsWith("#");
    await world.run(14_000);
    world.processOf(shop).passes = () => true;
    await world.run(5_000);
    expect(shop.child("a")?.link).toBe("alive");
    let settled = 0;
    for (const outcome of outcomes) void outcome.then(() => settled++);
    await world.run(1_000);
    expect(settled).toBe(0);
    const newer = world.node({ path: "shop.a", commands: { pay: () => "again" } });
    await newer.start();
    await world.until(() => shop.child("a")?.epoch === newer.epoch && shop.child("a")?.link === "alive");
    await world.run(1_000);
    done.open("paid");
    const results = await world.settle(Promise.all(outcomes));
    expect(results.map((each) => (each.status === "completed" ? each.value : each.error.message))).toEqual([
      "paid",
      "paid",
    ]);
  });

  test("calls of an older process whose path was forgotten meanwhile are settled when the parent has ended", async () => {
    const world = new World();
    const shop = world.node({ path: "shop", commandTimeoutMs: 200_000 });
    const older = world.node({ path: "shop.w", commands: { slow: forever } });
    await world.up(shop, older);
    await world.until(() => shop.child("w")?.link === "alive");
    let isSettled = false;
    void shop.tryCommand("w", "slow", null, { idempotent: true }).then(() => (isSettled = true));
    await world.run(100);
    const newer = world.node({ path: "shop.w" });
    await newer.start();
    await world.until(() => shop.child("w")?.epoch === newer.epoch && shop.child("w")?.link === "alive");
    await world.end(newer);
    expect(shop.child("w")).toBeUndefined();
    world.kill(older);
    await world.run(40_000);
    await world.settle(shop.stop());
    await world.run(100);
    expect(isSettled).toBe(true);
  });
});

test("whoever gives a key again has his own deadline", async () => {
  const world = new World();
  const shop = world.node({ path: "shop", children: [{ id: "a" }] });
  await shop.start();
  const options = { idempotent: true, commandId: "one" };
  const short = shop.tryCommand("a", "work", null, { ...options, timeoutMs: 500 });
  const long = shop.tryCommand("a", "work", null, { ...options, timeoutMs: 60_000 });
  expect(await world.settle(short)).toMatchObject({ status: "notStarted" });
  await world.node({ path: "shop.a", commands: { work: () => "done" } }).start();
  expect(await world.settle(long)).toMatchObject({ status: "completed" });
});

test("at their common deadline, calls that waited for a handler are not started", async () => {
  const world = new World();
  let runs = 0;
  const shop = world.node({ path: "shop", children: [{ id: "a" }] });
  const work = (): Promise<never> => {
    runs++;
    return forever();
  };
  const child = world.node({ path: "shop.a", concurrency: 1, commands: { work } });
  await world.up(shop, child);
  const outcomes = Array.from({ length: 50 }, () => shop.tryCommand("a", "work", null, { timeoutMs: 5_000 }));
  await world.settle(Promise.all(outcomes));
  await world.run(1_000);
  expect(runs).toBe(1);
});

test("calls that are cancelled together while they wait for a handler are not started", async () => {
  const world = new World();
  let runs = 0;
  const shop = world.node({ path: "shop", children: [{ id: "a" }] });
  const work = (): Promise<never> => {
    runs++;
    return forever();
  };
  const child = world.node({ path: "shop.a", concurrency: 1, commands: { work } });
  await world.up(shop, child);
  const controller = new AbortController();
  const { signal } = controller;
  const outcomes = Array.from({ length: 50 }, () => shop.tryCommand("a", "work", null, { signal }));
  await world.run(1_000);
  expect(runs).toBe(1);
  controller.abort();
  await world.settle(Promise.all(outcomes));
  await world.run(1_000);
  expect(runs).toBe(1);
});

test("a request that runs, and is too large to be sent again, is not told to have not started", async () => {
  const world = new World();
  let runs = 0;
  const done = gate<string>();
  const quota = (): Promise<string> => {
    runs++;
    return done.opened;
  };
  const shop = world.node({ path: "shop", children: [{ id: "a" }] });
  const a = world.node({ path: "shop.a", children: [{ id: "x" }], requests: { quota } });
  const x = world.node({ path: "shop.a.x", commandTimeoutMs: 200_000 });
  await world.up(x, a, shop).catch(() => {});
  const asked = x.request("quota", "x".repeat(100_000)).then(
    (value) => value,
    (error: unknown) => error,
  );
  await world.run(1_000);
  expect(runs).toBe(1);
  // The child hears nothing of its parent for a while, and announces itself anew; meanwhile its server carries less.
  world.processOf(a).passes = ({ subject }) => subject.includes(".up.");
  await world.run(14_000);
  Object.assign(world.processOf(x).transport, { maxPayloadBytes: 16_384 });
  world.processOf(a).passes = () => true;
  await world.run(5_000);
  done.open("plenty");
  expect(await world.settle(asked)).toBe("plenty");
});

test("a relay does not wait for the answer to a cancel that was lost", async () => {
  const world = new World();
  const r = world.node({ path: "r", children: [{ id: "m" }], commandTimeoutMs: 200_000 });
  const m = world.node({ path: "r.m", children: [{ id: "x" }] });
  const x = world.node({ path: "r.m.x", commands: { slow: forever } });
  for (const node of [r, m, x]) await node.start();
  await world.until(() => r.state === "SYNCHRONIZED" && m.state === "SYNCHRONIZED" && x.state === "SYNCHRONIZED");
  const controller = new AbortController();
  const outcome = r.tryCommand("m.x", "slow", null, { signal: controller.signal });
  await world.run(1_000);
  world.processOf(x).passes = () => false;
  controller.abort();
  await world.settle(outcome);
  await world.run(14_000);
  world.processOf(x).passes = () => true;
  await world.run(5_000);
  expect(m.child("x")?.link).toBe("alive");
  const atMs = world.nowMs;
  await world.settle(m.stop());
  expect(world.nowMs - atMs).toBeLessThan(1_000);
});

test("a call that is refused again and again does not hold up others for the same child", async () => {
  const world = new World();
  const shop = world.node({ path: "shop", children: [{ id: "a" }] });
  const a = world.node({ path: "shop.a", queueMax: 1, commands: { work: () => "ok" } });
  await world.up(shop, a);
  const idempotent = true;
  // One waits for a document that is not there yet, and there is no room for another.
  void shop.tryCommand("a", "work", null, { idempotent, minSyncVersion: 1, timeoutMs: 60_000 });
  void shop.tryCommand("a", "work", null, { idempotent, minSyncVersion: 1, timeoutMs: 60_000 });
  await world.run(8_000);
  const durations: number[] = [];
  for (let n = 0; n < 5; n++) {
    const atMs = world.nowMs;
    await world.settle(shop.command("a", "work", null, { idempotent }));
    durations.push(world.nowMs - atMs);
  }
  expect(Math.max(...durations)).toBeLessThan(100);
});

test("what the older process gives back while the newer one is gone is refused at once", async () => {
  const world = new World();
  const shop = world.node({ path: "shop", children: [{ id: "a" }], commandTimeoutMs: 100_000, handoverMs: 3_000 });
  const older = world.node({ path: "shop.a", concurrency: 1, commands: { slow: forever, work: () => "v1" } });
  await world.up(shop, older);
  void shop.tryCommand("a", "slow");
  const work = shop.tryCommand("a", "work");
  await world.run(100);
  const newer = world.node({ path: "shop.a", commands: { work: () => "v2" } });
  await newer.start();
  await world.until(() => shop.child("a")?.epoch === newer.epoch && shop.child("a")?.link === "alive");
  await world.end(newer);
  const atMs = world.nowMs;
  const outcome = await world.settle(work);
  expect([outcome.status, world.nowMs - atMs < 10_000]).toEqual(["notStarted", true]);
});

test("a cancelled request that was passed on does not hold up the end of its relay", async () => {
  const world = new World();
  const r = world.node({ path: "r", children: [{ id: "m" }], requests: { quota: forever } });
  const m = world.node({ path: "r.m", children: [{ id: "x" }] });
  const x = world.node({ path: "r.m.x", commandTimeoutMs: 200_000 });
  for (const node of [r, m, x]) await node.start();
  await world.until(() => r.state === "SYNCHRONIZED" && m.state === "SYNCHRONIZED" && x.state === "SYNCHRONIZED");
  const controller = new AbortController();
  const asked = x.request("quota", null, { signal: controller.signal }).catch(() => "aborted");
  await world.run(1_000);
  world.processOf(r).passes = () => false;
  controller.abort();
  await world.settle(asked);
  await world.run(14_000);
  world.processOf(r).passes = () => true;
  await world.run(5_000);
  expect(r.child("m")?.link).toBe("alive");
  const atMs = world.nowMs;
  await world.settle(m.stop());
  expect(world.nowMs - atMs).toBeLessThan(1_000);
});

test("a DEGRADED node with a recovery limit does not pile up reports during an outage", async () => {
  const world = new World();
  const shop = world.node({ path: "shop", children: [{ id: "m" }] });
  const m = world.node({
    path: "shop.m",
    children: [{ id: "x" }, { id: "y" }],
    initTimeoutMs: 2_000,
    recoveryTimeoutMs: 600_000,
  });
  const x = world.node({ path: "shop.m.x" });
  for (const node of [shop, m, x]) await node.start();
  await world.until(() => m.state === "DEGRADED");
  await world.run(1_000);
  const process = world.processOf(m);
  process.disconnect();
  const sinceMs = world.nowMs;
  await world.run(600_000);
  const during = world.sent("ready.subtree", { sinceMs }).length;
  process.reconnect();
  const backMs = world.nowMs;
  await world.run(5_000);
  const ready = world.wire
    .filter(({ atMs }) => atMs >= backMs)
    .flatMap(({ kinds }) => kinds)
    .filter((kind) => kind === "ready.subtree");
  expect([during < 10, ready.length < 10, during, ready.length]).toEqual([true, true, during, ready.length]);
});

test("what a node that FAILED for good did not finish is told to be unknown when it ends", async () => {
  const world = new World();
  const done = gate<string>();
  const shop = world.node({ path: "shop", children: [{ id: "a" }], commandTimeoutMs: 100_000 });
  const a = world.node({ path: "shop.a", onFailed: "end", commands: { slow: () => done.opened, hang: forever } });
  await world.up(shop, a);
  const slow = shop.tryCommand("a", "slow");
  const hang = shop.tryCommand("a", "hang");
  await world.run(100);
  a.fail("a fault");
  await world.run(1_000);
  done.open("ok");
  expect(await world.settle(slow, 1_000)).toMatchObject({ status: "completed" });
  const atMs = world.nowMs;
  expect(await world.settle(a.ended)).toBe("failed");
  expect(world.nowMs - atMs).toBeLessThan(10_500);
  expect(await world.settle(hang, 15_000)).toMatchObject({ status: "unknown" });
});

test("a command that waits for a document, and is too large to be sent again, is told the truth", async () => {
  const world = new World();
  let runs = 0;
  const shop = world.node({ path: "shop", children: [{ id: "a" }], commandTimeoutMs: 200_000 });
  const a = world.node({ path: "shop.a", commands: { work: () => ++runs } });
  await world.up(shop, a);
  const outcome = shop.tryCommand("a", "work", "x".repeat(100_000), { minSyncVersion: 1 });
  await world.run(1_000);
  world.processOf(shop).passes = () => false;
  await world.run(14_000);
  Object.assign(world.processOf(shop).transport, { maxPayloadBytes: 16_384 });
  world.processOf(shop).passes = () => true;
  await world.run(5_000);
  shop.synchronize("document");
  const { status } = await world.settle(outcome);
  await world.run(1_000);
  expect([status, runs]).toEqual(status === "notStarted" ? ["notStarted", 0] : ["completed", 1]);
});
