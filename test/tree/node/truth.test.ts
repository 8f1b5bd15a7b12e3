/** What a caller is told is true: what never left did not start, and an error is the one that was thrown, however far away. */
import { describe, expect, test } from "vitest";
import type { CommandOutcome, Node } from "../../../src/index.js";
import { compareEpochs } from "../../../machines/node/epoch.js";
import { forever, pair, record, World } from "./kit.js";
import { pack, RawParent } from "./raw-peers.js";

/** It was "timedOut" or "cancelled", as if it might have had effects. */
describe("what was never sent was not started", () => {
  const unsent = (code: string) => ({ status: "notStarted", attempts: 0, error: { code } });

  /** A parent whose child "a" has died; the other one keeps it at work. */
  async function bereft(world: World): Promise<Node> {
    const shop = world.node({ path: "shop", children: [{ id: "a" }, { id: "b" }] });
    const a = world.node({ path: "shop.a" });
    await world.up(shop, a, world.node({ path: "shop.b" }));
    world.kill(a);
    await world.until(() => shop.child("a")?.link === "dead");
    return shop;
  }

  test("a command that waits for its child until the deadline", async () => {
    const world = new World();
    const shop = await bereft(world);
    const outcome = await world.settle(shop.tryCommand("a", "work", null, { idempotent: true, timeoutMs: 500 }));
    expect(outcome).toMatchObject({ ...unsent("DEADLINE_EXCEEDED"), durationMs: 500 });
  });

  test("those that wait for the child's credit, beside those that were sent", async () => {
    const world = new World();
    const { shop } = await pair(world, { hang: forever }, { concurrency: 1, queueMax: 1 });
    const answers = Array.from({ length: 4 }, () => shop.tryCommand("a", "hang", null, { timeoutMs: 500 }));
    const outcomes = await world.settle(Promise.all(answers));
    expect(outcomes.map(({ status, attempts }) => [status, attempts])).toEqual([
      ["timedOut", 1],
      ["timedOut", 1],
      ["notStarted", 0],
      ["notStarted", 0],
    ]);
  });

  test("one that is cancelled before; nobody is told of it as undelivered", async () => {
    const world = new World();
    const shop = await bereft(world);
    const undelivered = record(shop, "command.undelivered");
    const stop = new AbortController();
    const options = { idempotent: true, signal: stop.signal };
    const answers = [shop.tryCommand("a", "work", null, options), shop.tryCommand("a", "work", null, options)];
    const rejected = world.failure(shop.command("a", "work", null, options));
    await world.run(10);
    stop.abort(new Error("enough"));
    expect(await world.settle(Promise.all(answers))).toMatchObject([unsent("CANCELLED"), unsent("CANCELLED")]);
    expect(await rejected).toBe(stop.signal.reason);
    expect(undelivered).toEqual([]);
  });

  test("one whose caller ends first", async () => {
    const world = new World();
    const shop = await bereft(world);
    const answer = shop.tryCommand("a", "work", null, { idempotent: true });
    await world.run(10);
    await world.end(shop);
    expect(await world.settle(answer)).toMatchObject(unsent("UNAVAILABLE"));
  });

  test("a request that waits for a parent", async () => {
    const world = new World();
    const shop = world.node({ path: "shop", children: [{ id: "a" }], requests: { ask: () => 1 } });
    const a = world.node({ path: "shop.a" });
    await world.up(shop, a);
    world.kill(shop);
    await world.until(() => a.state === "DEGRADED");
    await world.run(15_000);
    const error = await world.failure(a.request("ask", null, { timeoutMs: 500 }));
    expect(error).toMatchObject({ status: "notStarted", code: "DEADLINE_EXCEEDED" });
  });

  test("one that every attempt was refused", async () => {
    const world = new World();
    const { shop, child } = await pair(world, { work: () => "never" });
    await world.settle(child.drain());
    const options = { idempotent: true, timeoutMs: 2_000, retry: { maxAttempts: 100 } };
    const outcome = await world.settle(shop.tryCommand("a", "work", null, options));
    expect(outcome).toMatchObject({ status: "notStarted", durationMs: 2_000, error: { code: "DEADLINE_EXCEEDED" } });
    expect(outcome.attempts).toBeGreaterThan(1);
  });

  test("one that a node on the way could not pass on: it says so in time", async () => {
    const world = new World();
    const shop = world.node({ path: "shop", children: [{ id: "a" }] });
    const a = world.node({ path: "shop.a", children: [{ id: "x" }, { id: "y" }] });
    const x = world.node({ path: "shop.a.x" });
    await world.up(shop, a, x, world.node({ path: "shop.a.y" }));
    world.kill(x);
    await world.until(() => a.child("x")?.link === "dead");
    const outcome = await world.settle(shop.tryCommand("a.x", "work", null, { idempotent: true, timeoutMs: 2_000 }));
    expect(outcome).toMatchObject({ status: "notStarted", attempts: 1, error: { code: "DEADLINE_EXCEEDED" } });
    expect(outcome.durationMs).toBeLessThan(2_000);
  });

  test("but one that was sent may have begun", async () => {
    const world = new World();
    const { shop, child } = await pair(world, { hang: forever });
    const options = { idempotent: true, timeoutMs: 20_000 };
    const lost = shop.tryCommand("a", "hang", null, options);
    const stop = new AbortController();
    const cancelled = shop.tryCommand("a", "hang", null, { ...options, signal: stop.signal });
    await world.run(100);
    world.kill(child);
    await world.until(() => shop.child("a")?.link === "dead");
    stop.abort();
    expect(await world.settle(cancelled)).toMatchObject({ status: "cancelled", attempts: 1 });
    expect(await world.settle(lost)).toMatchObject({ status: "timedOut", attempts: 1 });
  });
});

/** It was HANDLER_FAILED from the second hop on. */
describe("a handler's code survives whoever passes its error on", () => {
  const outOfStock = (): never => {
    throw Object.assign(new Error("no stock"), { code: "OUT_OF_STOCK" });
  };

  /** What the root is told when `pass` deals with the failure of a call to the leaf. */
  async function passedOn(pass: (failed: Promise<unknown>) => unknown, fail = outOfStock): Promise<CommandOutcome> {
    const world = new World();
    const shop = world.node({ path: "shop", children: [{ id: "a" }] });
    const a: Node = world.node({
      path: "shop.a",
      children: [{ id: "x" }],
      commands: { order: () => pass(a.command("x", "reserve")) },
    });
    await world.up(shop, a, world.node({ path: "shop.a.x", commands: { reserve: fail } }));
    return world.settle(shop.tryCommand("a", "order"));
  }

  const wrap = (text: string, code?: string) => async (failed: Promise<unknown>) => {
    try {
      return await failed;
    } catch (cause) {
      throw Object.assign(new Error(text, { cause }), code === undefined ? {} : { code });
    }
  };

  test("as it is", async () => {
    const error = { handlerCode: "OUT_OF_STOCK", message: "order at shop.a: reserve at shop.a.x: no stock" };
    expect(await passedOn((failed) => failed)).toMatchObject({ status: "failed", error });
  });

  test("as the cause of another, unless that has a code of its own", async () => {
    expect(await passedOn(wrap("no order"))).toMatchObject({
      error: { handlerCode: "OUT_OF_STOCK", message: "order at shop.a: no order" },
    });
    expect(await passedOn(wrap("no order", "NO_ORDER"))).toMatchObject({ error: { handlerCode: "NO_ORDER" } });
  });

  test("what had none gets none", async () => {
    const fail = (): never => {
      throw new Error("no idea");
    };
    expect((await passedOn((failed) => failed, fail)) as { error?: unknown }).toMatchObject({
      status: "failed",
      error: { handlerCode: undefined },
    });
  });

  test("an error that is its own cause does no harm", async () => {
    const odd = new Error("odd");
    odd.cause = odd;
    const fail = (): never => {
      throw odd;
    };
    expect(await passedOn((failed) => failed, fail)).toMatchObject({ error: { handlerCode: undefined } });
  });

  test("also of a request", async () => {
    const world = new World();
    const shop = world.node({ path: "shop", children: [{ id: "a" }], requests: { quota: outOfStock } });
    const a: Node = world.node({
      path: "shop.a",
      children: [{ id: "x" }],
      requests: { ask: () => a.request("quota") },
    });
    const x = world.node({ path: "shop.a.x" });
    await world.up(shop, a, x);
    expect(await world.failure(x.request("ask"))).toMatchObject({ handlerCode: "OUT_OF_STOCK" });
  });
});

/** Of the tenth incarnation it was below that of the second. */
test("a fencing token grows as text, and is the same for the handler and for others", async () => {
  const world = new World();
  const shop = world.node({ path: "shop", children: [{ id: "a" }] });
  await shop.start();
  const tokens: string[] = [];
  for (let start = 0; start < 12; start++) {
    const a = world.node({ path: "shop.a", commands: { token: (_: unknown, { epoch }) => epoch } });
    await world.up(a);
    await world.until(() => shop.child("a")?.epoch === a.epoch);
    tokens.push(await world.settle(shop.command<string>("a", "token")));
    expect(tokens.at(-1)).toBe(a.epoch);
    await world.end(a);
  }
  expect(tokens).toEqual(tokens.toSorted());
  expect(new Set(tokens).size).toBe(12);
  expect(compareEpochs(tokens[1] ?? "", tokens[9] ?? "")).toBeLessThan(0);
});

describe("the last document", () => {
  /** A restarted parent used to take it away before it had another. */
  test("stays until a newer one comes, with its age", async () => {
    const world = new World();
    const shop = world.node({ path: "shop", children: [{ id: "a" }] });
    const a = world.node({ path: "shop.a" });
    await world.up(shop, a);
    shop.synchronize("first");
    shop.synchronize("old");
    await world.until(() => a.synced !== null);
    world.kill(shop);
    await world.run(30_000);
    const successor = world.node({ path: "shop", children: [{ id: "a" }] });
    await world.up(successor);
    await world.run(1_000);
    expect(a.synced).toMatchObject({ document: "old", version: 2 });
    expect(a.synced?.ageMs).toBeGreaterThan(30_000);
    const received = record(a, "sync.received");
    expect(successor.synchronize("new")).toBe(1);
    await world.until(() => received.length > 0);
    expect(a.synced).toMatchObject({ document: "new", version: 1 });
  });

  test("of a former parent does not stand in for one that a command needs", async () => {
    const world = new World();
    const work = (): unknown => a.synced?.document;
    const shop = world.node({ path: "shop", children: [{ id: "a" }] });
    const a: Node = world.node({ path: "shop.a", commands: { work } });
    await world.up(shop, a);
    shop.synchronize("old");
    await world.until(() => a.synced !== null);
    world.kill(shop);
    const successor = world.node({ path: "shop", children: [{ id: "a" }] });
    await world.up(successor);
    world.processOf(successor).passes = ({ kinds }) => !kinds.includes("sync.full");
    const minSyncVersion = successor.synchronize("new");
    const answer = successor.command("a", "work", null, { minSyncVersion });
    await world.run(1_000);
    world.processOf(successor).passes = () => true;
    expect(await world.settle(answer)).toBe("new");
  });
});

/** It crossed the second copy, which then ran. */
test("a command is refused only in a session in which it has come", async () => {
  const world = new World();
  const raw = new RawParent(world, "shop");
  const awaitingDocument = (id: string): void =>
    raw.send("a", [2, 0, raw.nextSeq("a"), id, "", "work", pack(null), 60_000, false, 1, null]);
  await world.up(world.node({ path: "shop.a", commands: { work: () => 1 } }));
  awaitingDocument("once");
  awaitingDocument("twice");
  await world.run(100);
  raw.sessions.delete("a"); // it has lost the session, and asks the child to announce itself
  raw.send("a", [1, 0, 0, "local", "raw-parent", [5], 1, 1]);
  await world.until(() => raw.sessions.has("a"), "a new session");
  await world.run(100);
  awaitingDocument("twice");
  await world.run(60_000);
  expect(raw.received.filter(({ key }) => key === "8.0").map(({ fields }) => fields[0])).toEqual(["twice"]);
});
