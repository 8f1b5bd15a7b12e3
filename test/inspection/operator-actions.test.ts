/** What operators do to nodes, also while those stop, fail, hang or are replaced. */
import { describe, expect, test } from "vitest";
import { createClient, createNode, memoryTransport, nodeOperations, pool, poolAt } from "../../src/index.js";
import type { SimulatedHost } from "../../src/testing/world/simulated-host.js";
import { SimulatedWorld } from "../../src/testing/world/simulated-world.js";
import { gate, states } from "../tree/node/kit.js";
import { operatedTree } from "./operated-tree.js";

const saying = (text: string): unknown => expect.stringContaining(text);
const notDone = (why: string) => ({ done: false, text: saying(why) });
const DONE = { done: true };

describe("hold", () => {
  test("lets finish what runs, keeps the rest in order, and passes on what is for others", async () => {
    const [{ opened, open }, order] = [gate(), [] as unknown[]];
    const commands = { slow: () => opened, note: (n: unknown) => order.push(n) };
    const { world, shop, web, act } = await operatedTree({ a: { commands, concurrency: 1 } });
    const calls = [shop.command("a", "slow"), shop.command("a", "note", 1)];
    await world.run(10);
    expect(await act("hold", "shop.a")).toEqual({ done: true, text: saying("1 still running") });
    expect(await act("hold", "shop.a")).toEqual(notDone("ada holds it already"));
    calls.push(shop.command("a", "note", 2, { urgent: true }));
    open();
    expect(await world.settle(shop.command("a.x", "count"))).toBe(1);
    expect(await world.settle(shop.describe("a"))).toHaveLength(2);
    expect((await world.settle(web.tree("shop.a")))[0]).toMatchObject({ held: true, running: 0, queued: 2 });
    expect(order).toEqual([]);
    expect(await act("release", "shop.a")).toEqual({ done: true, text: saying("2 had waited") });
    await world.settle(Promise.all(calls));
    expect(order).toEqual([1, 2]);
    expect(await act("release", "shop.a")).toEqual(notDone("not held"));
  });

  test("tells callers who holds the node at their deadline and when too many wait; none of those runs later", async () => {
    const { world, shop, act, ran } = await operatedTree({ x: { queueMax: 2 } });
    await act("hold", "shop.a.x");
    const giveUp = new AbortController();
    const calls = [{ timeoutMs: 1_000 }, { signal: giveUp.signal }, {}].map((options) =>
      shop.command("a.x", "count", null, options).catch((error: unknown) => error),
    );
    await world.run(2_000);
    giveUp.abort("enough");
    const held = { status: "notStarted", message: saying("held by ada (test)") };
    expect(await world.settle(Promise.all(calls))).toMatchObject([
      { ...held, code: "DEADLINE_EXCEEDED" },
      "enough",
      { ...held, code: "OVERLOADED" },
    ]);
    await act("release", "shop.a.x");
    expect(ran()).toBe(0);
  });

  test("does not delay a stop, which runs nothing that was held", async () => {
    const { world, shop, b, act, ran } = await operatedTree();
    await act("hold", "shop.b");
    const call = shop.command("b", "count").catch((error: unknown) => error);
    await world.run(10);
    await world.settle(b.stop(), 1_000);
    expect(await world.settle(call)).toMatchObject({ status: "notStarted" });
    expect(ran()).toBe(0);
  });

  test.each(["restart", "failure", "deploy"])("outlasts a %s, and so does its release", async (how) => {
    const { world, web, x, commands, act, ran } = await operatedTree();
    const path = how === "deploy" ? "shop.b" : "shop.a.x";
    const replace = async () => {
      if (how === "restart") await act("restart", path);
      else if (how === "failure") x().fail("broken");
      else await world.up(world.node({ path, commands }));
      await world.run(5_000);
    };
    await act("hold", path);
    const call = web.call(path, "count", null, { idempotent: true, timeoutMs: 60_000 });
    await replace();
    await replace();
    expect(ran()).toBe(0);
    expect(await act("release", path)).toMatchObject(DONE);
    expect(await world.settle(call)).toBe(1);
    await replace();
    expect(await world.settle(web.call(path, "count"))).toBe(2);
  });

  test("that was passed on to the next process leaves that one its backpressure", async () => {
    const { opened, open } = gate();
    const { world, a, act } = await operatedTree({
      x: { commands: { slow: () => opened }, concurrency: 1, queueMax: 2 },
    });
    for (const action of ["hold", "restart", "release"] as const) await act(action, "shop.a.x");
    const calls = Promise.allSettled(Array.from({ length: 10 }, () => a.command("x", "slow")));
    await world.run(1_000);
    open();
    expect((await world.settle(calls)).filter(({ status }) => status === "rejected")).toEqual([]);
  });

  test("is not called done when it has reached only the process that a deploy replaces", async () => {
    const { world, web, b } = await operatedTree();
    world.processOf(b).stop();
    const hold = web.call("shop.b", nodeOperations.hold, { by: "ada" });
    await world.run(10);
    await world.up(world.node({ path: "shop.b" }));
    world.processOf(b).continue();
    expect(await world.failure(hold)).toMatchObject({ status: "unknown", message: saying("a newer process") });
  });

  test.each(["one", "all"] as const)("of a member hands its queue to the others, where %s serve", async (serving) => {
    const { opened, open } = gate();
    const { world, web, act } = await operatedTree({ shop: { children: [pool("p", { serving })] } });
    const join = (id: string) =>
      world.up(
        world.node({
          path: `shop.p.${id}`,
          concurrency: 1,
          queueMax: 2,
          commands: { who: () => opened.then(() => id) },
        }),
      );
    await join("m");
    const calls = Promise.all(Array.from({ length: 5 }, () => web.call("shop.p", "who")));
    await world.run(100);
    await join("n");
    await act("hold", "shop.p.m");
    open();
    expect(await world.settle(calls, 1_000)).toEqual(["m", "n", "n", "n", "n"]);
  });

  test("is not taken for a lack of progress", async () => {
    const { world, shop, workers, act } = await operatedTree({ spec: { requireProgress: { withinMs: 20_000 } } });
    await act("hold", "shop.a.x");
    void shop.tryCommand("a.x", "count", null, { timeoutMs: 100_000 });
    await world.run(60_000);
    expect(workers).toHaveLength(1);
  });

  test("takes a member out of its pool, whose calls wait when all are held", async () => {
    const { world, web, act, detail } = await operatedTree({ shop: { children: [pool("p")] } });
    await world.up(...["m", "n"].map((id) => world.node({ path: `shop.p.${id}`, commands: { who: () => id } })));
    const ask = () => Promise.all([1, 2, 3].map(() => web.call("shop.p", "who")));
    expect(await act("hold", "shop.p")).toEqual(notDone("act on its members"));
    await act("hold", "shop.p.m");
    expect(await world.settle(ask())).toEqual(["n", "n", "n"]);
    expect((await world.settle(poolAt(web, "shop.p").status())).members).toMatchObject([
      { state: "held" },
      { state: "serving" },
    ]);
    await act("hold", "shop.p.n");
    const waiting = ask();
    expect((await detail("shop")).totals.unsent).toBe(3);
    await act("release", "shop.p.m");
    expect(await world.settle(waiting)).toEqual(["m", "m", "m"]);
  });
});

describe("restart", () => {
  test.each(["one_for_one", "one_for_all"] as const)(
    "under %s spends no budget, fails no parent and spares siblings",
    async (strategy) => {
      const { world, a, start, act } = await operatedTree({
        a: { supervision: { strategy, intensity: 1 } },
        spec: { critical: true, restart: "temporary" },
      });
      await world.settle(a.startChild({ id: "y", start }));
      const entered = states(a);
      for (let n = 0; n < 3; n++) expect(await act("restart", "shop.a.x")).toMatchObject(DONE);
      expect(a.whichChildren()).toMatchObject([{ generation: 4, state: "running" }, { generation: 1 }]);
      expect(entered).not.toContain("FAILED");
    },
  );

  test("says why the new one did not come up, and does not wait for a backoff", async () => {
    const { world, starts, act } = await operatedTree({
      a: { supervision: { backoff: { baseMs: 20_000, maxMs: 20_000 } } },
    });
    starts.fail = true;
    expect(await act("restart", "shop.a.x")).toEqual(notDone("no database; its supervisor tries again"));
    starts.fail = false;
    const beforeMs = world.nowMs;
    expect(await act("restart", "shop.a.x")).toMatchObject(DONE);
    expect(world.nowMs - beforeMs).toBeLessThan(1_000);
  });

  test("starts a node that failed and was left down", async () => {
    const { world, x, act } = await operatedTree({ spec: { onFailure: () => "stop" } });
    x().fail("broken");
    await world.run(1_000);
    await expect(act("recover", "shop.a.x")).rejects.toMatchObject({ code: "UNAVAILABLE", message: saying("broken") });
    expect(await act("restart", "shop.a.x")).toMatchObject(DONE);
  });

  test("ends a node whose handler hangs, once for two who ask", async () => {
    const { world, shop, web, workers, act } = await operatedTree();
    void shop.tryCommand("a.x", "forever", null, { timeoutMs: 600_000 });
    const first = web.call("shop.a.x", nodeOperations.restart, { by: "bob" }, { timeoutMs: 100_000 });
    await world.run(100);
    expect(await act("restart", "shop.a.x")).toEqual(notDone("stopping already"));
    expect(await world.settle(first)).toMatchObject(DONE);
    expect(workers).toHaveLength(2);
  });

  /** The child is in another process, and allows no caller but its ancestors. */
  async function distantChild(detection = {}) {
    const world = new SimulatedWorld({ seed: 1 });
    const hosts: SimulatedHost[] = [];
    const start = ({ path }: { readonly path: string }) => {
      const host = world.network.host(`x${hosts.length}`);
      hosts.push(host);
      return createNode({
        path,
        transport: host.transport,
        clock: host.clock,
        logger: "silent",
        authorize: () => false,
        ...detection,
      });
    };
    const common = { logger: "silent", ...detection } as const;
    world.process("shop", (here) => createNode({ path: "shop", ...here, ...common, children: [{ id: "x", start }] }));
    const { transport, clock, random } = world.network.host("ops");
    const ops = createClient({ root: "shop", name: "ops", transport, clock, random, ...common });
    await world.run(3_000);
    const restart = () =>
      ops
        .call("shop.x", nodeOperations.restart, { by: "ada" }, { timeoutMs: 100_000 })
        .catch((error: unknown) => error);
    return { world, hosts, restart };
  }

  const DETECTIONS = [
    ["by default", {}],
    ["under a long pauseMs", { failureDetector: { pauseMs: 60_000, deadMs: 600_000 } }],
  ] as const;

  test.each(DETECTIONS)("waits for the objection of a node that is far away, %s", async (_, detection) => {
    const { world, hosts, restart } = await distantChild(detection);
    for (const delayMs of [600, 1_200, 1_800]) {
      world.network.setFaults({ minDelayMs: delayMs, maxDelayMs: delayMs });
      await world.run(20_000);
    }
    const answer = restart();
    await world.run(60_000);
    expect(await answer).toMatchObject({ code: "FORBIDDEN" });
    expect(hosts).toHaveLength(1);
  });

  test.each(DETECTIONS)("does not wait for the objection of a node whose process hangs, %s", async (_, detection) => {
    const { world, hosts, restart } = await distantChild(detection);
    const reasons: string[] = [];
    world.node("shop").on("supervision.decided", ({ reason }) => reasons.push(reason));
    hosts[0]?.pause(8_000);
    void restart();
    await world.run(30_000);
    expect(reasons).toContain("asked for by ada");
  });

  test("leaves alone what nobody would start again", async () => {
    const { x, act } = await operatedTree();
    for (const path of ["shop", "shop.b"]) expect(await act("restart", path)).toEqual(notDone("no supervisor"));
    expect(await act("restart", "shop.a.x", x())).toEqual(notDone("only its parent"));
    await expect(act("restart", "shop.z")).rejects.toMatchObject({ code: "UNKNOWN_CHILD" });
  });

  test("keeps a hold within one thread, too", async () => {
    await using shop = createNode({
      path: "shop",
      transport: memoryTransport(),
      children: [{ id: "a", start: ({ path, transport }) => createNode({ path, transport }) }],
    });
    await shop.start();
    await shop.until("SYNCHRONIZED");
    await shop.call("shop.a", nodeOperations.hold, { by: "ada" });
    expect(await shop.call("shop.a", nodeOperations.restart, { by: "ada" })).toMatchObject(DONE);
    expect(await shop.call("shop.a", nodeOperations.detail, undefined)).toMatchObject({ hold: { by: "shop" } });
  });
});

test("a drain lasts until a restart, and is not for the root", async () => {
  const { world, shop, act } = await operatedTree();
  expect(await act("drain", "shop")).toEqual(notDone("hold it instead"));
  expect(await act("drain", "shop.a.x")).toMatchObject(DONE);
  expect(await world.failure(shop.command("a.x", "count"))).toMatchObject({ code: "DRAINING" });
  expect(await act("release", "shop.a.x")).toEqual(notDone("until it is restarted"));
  await act("restart", "shop.a.x");
  expect(await world.settle(shop.command("a.x", "count"))).toBe(1);
});

test("recover ends the backoff of a root that has failed", async () => {
  const { world, shop, act } = await operatedTree({ shop: { backoff: { baseMs: 60_000, maxMs: 60_000 } } });
  expect(await act("recover", "shop")).toEqual(notDone("SYNCHRONIZED"));
  shop.fail("broken");
  await world.run(100);
  expect(await act("recover", "shop")).toEqual({ done: true, text: "it tries again now" });
  await world.until(() => shop.state === "SYNCHRONIZED", "recovery", 1_000);
});

describe.each(["recover", "drain", "hold", "release", "restart"] as const)("who may %s", (action) => {
  const FORBIDDEN = { code: "FORBIDDEN", status: "notStarted" };

  test("by default no node of another branch, and none below", async () => {
    const { shop, b, x, act } = await operatedTree();
    await expect(act(action, "shop.a.x", b)).rejects.toMatchObject(FORBIDDEN);
    if (action !== "restart") await expect(act(action, "shop.a", x())).rejects.toMatchObject(FORBIDDEN);
    expect(await act(action, "shop.a.x", shop)).toHaveProperty("done");
  });

  test("no node of another branch, although every rule on the way admits it", async () => {
    const authorize = () => true;
    const { b, workers, act } = await operatedTree({ shop: { authorize }, a: { authorize }, x: { authorize } });
    await expect(act(action, "shop.a.x", b)).rejects.toMatchObject(FORBIDDEN);
    expect(workers).toHaveLength(1);
    expect(await act(action, "shop.a.x")).toHaveProperty("done");
  });

  test("no client that the node's rule denies, but still an ancestor", async () => {
    const { shop, workers, act } = await operatedTree({ x: { authorize: () => false } });
    await expect(act(action, "shop.a.x")).rejects.toMatchObject(FORBIDDEN);
    expect(workers).toHaveLength(1);
    expect(await act(action, "shop.a.x", shop)).toHaveProperty("done");
  });
});

test("an action needs a name, and is recorded with it and with the true caller", async () => {
  const { world, web, lines, act, incidents } = await operatedTree();
  expect(await world.failure(web.call("shop.b", nodeOperations.hold, { by: "" }))).toMatchObject({
    message: saying("1 to 200 characters"),
  });
  await act("hold", "shop.b");
  await act("restart", "shop.b");
  const who = { path: "shop.b", by: "ada", caller: web.path };
  expect(lines.filter(({ event }) => event === "operator.acted")).toMatchObject([
    { ...who, action: "hold", reason: "test", done: true },
    { ...who, action: "restart", done: false },
  ]);
  expect(await incidents("shop.b")).toMatchObject([{ ...who, kind: "action" }, { text: saying("did not succeed") }]);
});
