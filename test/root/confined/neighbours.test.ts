/** A confined child's faults must not reach the other nodes that share its parent and the task queue. */
import { describe, expect, test } from "vitest";
import { clientOf } from "../../../src/coordination/client/client.js";
import { type Node, pool } from "../../../src/index.js";
import { barriers, elections, locks, stores, tasks } from "../../../src/services.js";
import { confinedTree, shopGrant, verdictOf } from "./kit.js";

const FORBIDDEN = { refusal: { code: "FORBIDDEN" } };

async function propose(node: Node, request: unknown): Promise<unknown> {
  return await (await clientOf(node).lease()).propose({ service: "tasks", request });
}

test.for(["hq", "hq.billing", "hq.printers"])(
  "a call to %s keeps its place while its handler outlives it",
  async (path) => {
    const releases: (() => void)[] = [];
    const commands = { slow: () => new Promise<void>((resolve) => releases.push(resolve)) };
    const { world, leeds } = await confinedTree(
      { calls: [path], callsMax: 2 },
      { commands, children: [pool("printers")] },
    );
    await world.up(
      ...["hq.billing", "hq.printers.a"].map((at) => world.node({ path: at, logger: "silent", commands })),
    );
    for (let n = 0; n < 10; n++) await world.failure(leeds.call(path, "slow", null, { timeoutMs: 50 }));
    expect(releases).toHaveLength(2);

    const cancel = new AbortController();
    for (const release of releases.splice(0)) release();
    for (let n = 0; n < 4; n++) leeds.call(path, "slow", null, n < 2 ? { signal: cancel.signal } : {}).catch(() => {});
    await world.until(() => releases.length === 2);
    cancel.abort();
    await world.run(100);
    expect(releases).toHaveLength(2);
    for (const release of releases.splice(0)) release();
    await world.until(() => releases.length === 2);
  },
);

describe("a value of the wrong type", () => {
  test.for<object>([
    { needs: { gpu: null } },
    { prefers: [null] },
    { delayMs: "soon" },
    { runAtMs: 1e300 },
    { runMs: { toString: 1 } },
    { debounce: { key: "leeds/a", delayMs: "soon" } },
    { limits: [{ key: "leeds/a", max: -1 }] },
    { retry: { nonRetryable: 1 } },
    { meta: { user: {} } },
  ])("in a task is rejected, and the queue goes on: %j", async (terms) => {
    const { world, hq, leeds, york } = await confinedTree();
    const task = { id: "leeds/1", type: "sale", ...terms };
    expect(await world.settle(propose(leeds, { type: "task.create", task }))).toMatchObject(FORBIDDEN);
    await world.settle(tasks(hq).work({ sale: () => "booked" }));
    const { result } = await world.settle(tasks(york).create({ type: "sale" }));
    expect(await world.settle(result)).toBe("booked");
  });

  test.for<object>([
    { type: "worker.register", worker: "hq.leeds", types: ["refund"], capabilities: { gpu: {} }, slots: 1 },
    { type: "task.fail", token: 1, isFinal: true, error: { message: "no", cause: { message: 1 } } },
    { type: "task.cancel", id: "leeds/1", reason: {} },
    { type: "worker.block", worker: "hq.leeds", task: { id: "leeds/2", type: "sale" }, message: {} },
    { type: "link.open", types: [null] },
    { type: "link.report", problem: {} },
    { type: "link.settle", original: { id: "a", createdMs: 0, round: 0 }, end: { state: "failed", error: 1 } },
    { type: "copy.create", original: null, task: { type: "sale" } },
    { type: "copy.create", original: { id: "a", createdMs: 0, round: 0 }, task: { type: "sale", needs: { a: null } } },
    { type: "copy.list", after: {} },
  ])("is rejected in $type", async (request) => {
    const { world, leeds } = await confinedTree();
    await world.settle(tasks(leeds).create({ type: "sale", id: "leeds/1" }));
    expect(await world.settle(propose(leeds, request))).toMatchObject(FORBIDDEN);
  });

  test("is not found in the terms that a client makes", async () => {
    const { world, leeds } = await confinedTree();
    const key = "leeds/a";
    const retry = { maxAttempts: 3, initialDelayMs: 0, maxDelayMs: 9, exponentialBase: 1.5, jitter: 0.5 };
    for (const options of [
      { needs: { gpu: true, os: ["a", 1], memory: { min: -1.5, not: "" } }, prefers: ["ssd"], meta: { a: "b" } },
      { cost: 2, priority: 0, runAt: new Date(0), waitMs: 0.5e3, timeoutMs: 1, ifUnrunnable: "wait" },
      { retry: { ...retry, nonRetryable: ["E"] }, fairKey: key, delayMs: 0 },
      { limit: { key, max: 1 }, rateLimit: { key, max: 1, perMs: 1_000 }, replace: { key, cancelsRunning: true } },
      { limits: [{ key, max: Number.MAX_SAFE_INTEGER }], debounce: { key, delayMs: 1, maxDelayMs: 2 } },
    ] as const)
      expect(await verdictOf(world, tasks(leeds).create({ type: "sale", ...options }))).toBe("ok");
  });
});

describe("a child that was trusted for a while", () => {
  async function trustedShop() {
    const tree = await confinedTree({ itemsMax: 3 });
    await tree.world.settle(stores(tree.leeds).put("leeds/0", 1));
    tree.grants.set("leeds", "trusted");
    return { ...tree, confineAgain: () => tree.grants.set("leeds", { ...shopGrant("leeds"), itemsMax: 3 }) };
  }

  test.for<[string, (node: Node) => Promise<unknown>]>([
    ["lock", (node) => locks(node).acquire("door")],
    ["leadership", (node) => elections(node).elect("boss").next()],
  ])("loses the %s that its grant does not cover", async ([, take]) => {
    const { world, hq, leeds, confineAgain } = await trustedShop();
    await world.settle(take(leeds));
    confineAgain();
    expect(await verdictOf(world, take(hq))).toBe("ok");
  });

  test("loses its seat at a barrier", async () => {
    const { world, leeds, confineAgain } = await trustedShop();
    const barrier = await world.settle(barriers(leeds).open("opening", { participants: 2, timeoutMs: null }));
    const arrival = barrier.arrive();
    await world.run(1_000);
    confineAgain();
    expect(await verdictOf(world, arrival)).toBe("LEASE_LOST");
  });

  test("has the keys that it wrote meanwhile counted", async () => {
    const { world, leeds, confineAgain } = await trustedShop();
    for (const n of [1, 2, 3]) await world.settle(stores(leeds).put(`leeds/${n}`, n));
    confineAgain();
    expect(await verdictOf(world, stores(leeds).put("leeds/4", 4))).toBe("QUOTA_EXCEEDED");
  });
});
