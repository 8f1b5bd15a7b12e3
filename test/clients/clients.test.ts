/** Clients use a tree, and are no part of it. */
import { describe, expect, test } from "vitest";
import { clientName, createClient, createNode, type HandlerContext, type PassingCall, pool } from "../../src/index.js";
import { upSubject } from "../../src/tree/protocol/subjects.js";
import { said } from "../tree/fuzz/speech.js";
import { counter, forever, gate, record, states, World, type WorldNodeOptions } from "../tree/node/kit.js";

const who = (_: unknown, { caller }: HandlerContext) => caller;

async function stage(options: Partial<WorldNodeOptions> = {}, commands = {}) {
  const world = new World();
  const shop = world.node({ path: "shop", children: [{ id: "a" }], commands: { who }, requests: { who }, ...options });
  const a = world.node({ path: "shop.a", commands: { who, ...commands } });
  await world.up(shop, a);
  const web = world.client({ commands: { who, ...commands } });
  await world.run(10);
  return { world, shop, a, web };
}

describe("a client", () => {
  test("calls and is called by the root, other nodes and other clients, each of whom is known", async () => {
    const { world, shop, a, web } = await stage({ acceptJoining: false });
    const cli = world.client({ name: "cli" });
    const made = [web.call("shop", "who"), web.call("shop.a", "who"), web.request("who")];
    expect(await world.settle(Promise.all(made))).toEqual([web.path, web.path, web.path]);
    const taken = [shop, a, cli].map((each) => each.call(web.path, "who"));
    expect(await world.settle(Promise.all(taken))).toEqual(["shop", "shop.a", cli.path]);
    expect([web.path, "shop.a", "shop.a._clients.web.x", null].map(clientName)).toEqual(["web", null, null, null]);
    expect(shop.clients()[0]).toEqual({ path: web.path, name: "web", link: "alive", pending: 0 });
  });

  test("calls a pool, and sees its members", async () => {
    const { world, web } = await stage({ children: [pool("orders")] });
    await world.up(world.node({ path: "shop.orders.m1", commands: { who } }));
    expect(await world.settle(web.call("shop.orders", "who", 0, { key: "k" }))).toBe(web.path);
    expect(await world.settle(web.tree("shop.orders"))).toMatchObject([{ nodes: 2 }, { serves: ["who"] }]);
  });

  test("may call before there is a root, also in the root's own thread", async () => {
    const world = new World();
    const here = { transport: world.broker, clock: world.clock };
    const web = createClient({ root: "shop", name: "web", ...here });
    const answer = web.call("shop", "who");
    await world.run(20_000);
    expect(web.connected).toBe(false);
    await createNode({ path: "shop", commands: { who }, ...here }).start();
    expect(await world.settle(answer, 200)).toBe(web.path);
    await world.run(300_000);
    expect(web.connected).toBe(true);
  });

  test("stays connected while it is idle, and watches", async () => {
    const { world, shop, a, web } = await stage();
    const changes: unknown[] = record(shop, "client.changed");
    web.on("state.changed", (change) => changes.push(change));
    using watch = web.watch("shop.a");
    await world.run(60_000);
    await world.end(a);
    expect(await world.settle(watch.ended)).toMatchObject({ kind: "normal" });
    expect(changes).toEqual([]);
    expect(
      world.wire.filter(({ subject, kinds }) => subject.endsWith("reply.shop") && kinds.length > 0).length,
    ).toBeGreaterThan(29);
  });

  test("gets no fan-out, document or shutdown, and goes on with the next root", async () => {
    const { world, shop, web } = await stage();
    shop.synchronize("secret");
    expect(await world.settle(shop.fanOut("*", "who").outcomes)).toMatchObject([{ target: "a" }]);
    expect((await world.settle(web.tree("shop"))).map(({ path }) => path)).toEqual(["shop", "shop.a"]);
    await world.settle(shop.shutdownTree());
    await world.until(() => !web.connected, "it knows", 10);
    expect(world.sent("sync.full").filter(({ subject }) => subject.includes("reply"))).toEqual([]);
    await world.up(world.node({ path: "shop", commands: { who } }));
    expect(await world.settle(web.call("shop", "who"), 200)).toBe(web.path);
  });

  test("finishes what it accepted when it stops; a call to it can be cancelled", async () => {
    const { opened, open } = gate<number>();
    const signals: AbortSignal[] = [];
    const { world, a, web } = await stage(
      {},
      { slow: (_: unknown, { signal }: HandlerContext) => (signals.push(signal), opened) },
    );
    const controller = new AbortController();
    const [kept, cancelled] = [a.call(web.path, "slow"), a.call(web.path, "slow", 0, { signal: controller.signal })];
    await world.run(10);
    controller.abort();
    await world.failure(cancelled);
    const stopped = web.stop();
    await world.run(100);
    expect(signals.map(({ aborted }) => aborted)).toEqual([false, true]);
    open(7);
    expect(await world.settle(Promise.all([kept, stopped]))).toEqual([7, undefined]);
    expect(world.processOf(web).subscriptions).toBe(0);
  });
});

describe("faults", () => {
  test("hundreds come, go and die: the tree notices nothing, and nothing is left", async () => {
    const { world, shop, web } = await stage();
    using watch = shop.watch("shop", { subtree: true });
    const seen: unknown[][] = [states(shop), record(shop, "child.changed")];
    void watch[Symbol.asyncIterator]()
      .next()
      .then((end) => seen.push([end]));
    const clients = [web, ...Array.from({ length: 200 }, () => world.client())];
    await world.settle(Promise.all(clients.map((client) => client.call("shop.a", "who"))));
    expect([shop.status.nodes, shop.children().length, shop.clients().length]).toEqual([2, 1, 201]);
    for (const client of clients.slice(0, 30)) world.kill(client);
    await world.end(...clients.slice(30));
    await world.run(60_000);
    expect([seen.flat(), shop.clients()]).toEqual([[], []]);
    expect(world.wire.filter(({ atMs, subject }) => atMs > 20_000 && subject.includes("reply"))).toEqual([]);
  });

  test("a call to a client that dies is unknown, and later ones are refused", async () => {
    const { world, a, web } = await stage({}, { forever });
    const call = a.call(web.path, "forever");
    await world.run(10);
    world.kill(web);
    expect(await world.failure(call)).toMatchObject({ status: "unknown", code: "EXECUTOR_LOST" });
    expect(await world.failure(a.call(web.path, "who"))).toMatchObject({ status: "notStarted", code: "UNKNOWN_CHILD" });
  });

  // Whoever was forgotten was taken for an older process of its own path, and never let in again.
  test("one that was cut off until it was forgotten gets its answer, and the handler ran once", async () => {
    const { count, ran } = counter();
    const { opened, open } = gate();
    const { world, shop, web } = await stage({}, { slow: () => (count(), opened) });
    const call = web.call("shop.a", "slow", 0, { timeoutMs: 60_000 });
    await world.run(10);
    world.processOf(web).disconnect();
    await world.until(() => shop.clients().length === 0);
    open();
    await world.run(5_000);
    world.processOf(web).reconnect();
    await world.settle(call, 3_000);
    expect(ran()).toBe(1);
  });

  test("an outage or a stall of the root costs no client its session", async () => {
    const { world, shop, web } = await stage();
    const changes = record(shop, "client.changed");
    const both = [world.processOf(shop), world.processOf(web)];
    for (const act of ["disconnect", "reconnect", "stop", "continue"] as const) {
      for (const process of both) process[act]();
      await world.run(30_000);
    }
    expect(changes).toEqual([]);
  });

  test("another root takes over: a plain call is unknown, an idempotent one is answered", async () => {
    const { world, shop, web } = await stage({ commands: { work: forever } });
    const [plain, safe] = [web.call("shop", "work"), web.call("shop", "work", 0, { idempotent: true })];
    await world.run(100);
    world.kill(shop);
    await world.node({ path: "shop", commands: { work: () => "new" } }).start();
    expect(await world.failure(plain, 200)).toMatchObject({ status: "unknown" });
    expect(await world.settle(safe, 200)).toBe("new");
  });

  test("roots displace each other while they live: it is with the one that stays", async () => {
    const { world, web } = await stage();
    const roots = [];
    for (let turn = 0; turn < 6; turn++) {
      roots.push(world.node({ path: "shop", commands: { turn: () => turn } }));
      await roots.at(-1)?.start();
      await world.run(6_000);
      expect(await world.settle(web.call("shop", "turn"))).toBe(
        roots.findLastIndex(({ status }) => status.nodes === 2 && status.available === 2),
      );
    }
  });

  // The root tells of a thousand senders and reasons; the late frames of as many clients left no room for anything else.
  test("a thousand late frames do not keep the root from telling of a real fault", async () => {
    const { world, shop } = await stage();
    const drops = record(shop, "message.dropped");
    for (let at = 0; at < 1_000; at++) world.broker.publish(`ft.local.ask.shop.web.i${at}`, said("old", "ack.frame"));
    world.client({ treeId: "other" });
    await world.run(10);
    expect(drops.at(-1)?.reason).toBe("foreign tree");
  });

  test("the next root's epoch is lower", async () => {
    const { world, shop, a, web } = await stage();
    for (const node of [shop, a]) world.kill(node);
    await world.up(world.node({ path: "shop", commands: { who }, epochStore: { next: () => 1 } }));
    expect(await world.settle(web.call("shop", "who", 0, { idempotent: true }))).toBe(web.path);
  });
});

describe("bad input", () => {
  test("the root's rule is asked for calls, requests and views", async () => {
    const { world, a, web } = await stage({ authorize: ({ caller }) => clientName(caller) === "cli" });
    for (const act of [() => web.call("shop.a", "who"), () => web.request("who"), () => web.tree("shop")]) {
      expect(await world.failure(act())).toMatchObject({ code: "FORBIDDEN", status: "notStarted" });
    }
    expect(await world.settle(a.request("who"))).toBe("shop.a");
    expect(await world.settle(world.client({ name: "cli" }).tree("shop"))).toHaveLength(2);
  });

  test("a client can neither name another caller, nor hide, nor harm the root", async () => {
    const asked: PassingCall[] = [];
    const { world, shop, web } = await stage({ authorize: (call) => asked.push(call) > 0 });
    const [before, reports] = [shop.epoch, record(shop, "child.reported")];
    const subject = upSubject(world.broker, web.path);
    const session = world.sent("status.report", { subject })[0]?.frame?.session ?? "";
    const say = (...speech: Parameters<typeof said>) => world.broker.publish(subject, said(...speech));
    for (const [at, caller] of [null, "shop.a"].entries()) {
      const origin = { caller, correlationId: "c", hops: 0 };
      say(session, "status.call", { seq: at + 1, requestId: `r${at}`, path: "shop.a", name: "who", origin });
    }
    say(session, "status.data", { seq: 3 });
    say(session, "error.node");
    say("", "error.fenced", { boot: shop.boot, epoch: [2 ** 45] });
    say("", "error.duplicate", { boot: shop.boot });
    say("", "ready.announce", { childBoot: "other", attempt: 1, parentEpoch: [2 ** 45] });
    for (const place of ["up.shop._clients", "ask.shop.web.cli.x", "ask.shop.web"]) {
      world.broker.publish(`ft.local.${place}`, said("", "ready.announce", { childBoot: "b", attempt: 1 }));
    }
    await world.run(30_000);
    expect(asked.map(({ caller }) => caller)).toEqual([web.path, web.path]);
    expect([shop.state, shop.epoch, reports]).toEqual(["SYNCHRONIZED", before, []]);
    expect(shop.status.dropped).toMatchObject({ "reserved id": 1, "bad client name": 2 });
  });

  test.each([
    [{}, "shop has 1 clients, its clientsMax"],
    [{ treeId: "other" }, 'its tree id is "other"'],
    [{ root: "shob" }, "the root shob has never answered"],
  ])("who gets no session is told why: %j", async (options, why) => {
    const { world } = await stage({ clientsMax: 1 });
    const client = world.client(options);
    expect(String(await world.failure(client.ready({ timeoutMs: 500 })))).toContain(why);
    expect(String(await world.failure(client.call("shop", "who")))).toContain(why);
  });

  test("options are checked, and the clients' id is no node's", async () => {
    const world = new World();
    expect(() => world.client({ name: "a.b" })).toThrow(/name/);
    expect(() => world.client({ root: "shop.a" })).toThrow(/root/);
    expect(() => world.client({ children: [] } as object)).toThrow(/children/);
    expect(() => world.node({ path: "shop._clients.a" })).toThrow(/reserved/);
    expect(() => world.node({ path: "shop", children: [{ id: "_clients" }] })).toThrow(/reserved/);
    expect(() => world.node({ path: "shop", clientsMax: -1 })).toThrow(/clientsMax/);
    expect(() => world.node({ path: "shop", version: "x".repeat(65) })).toThrow(/version/);
    await world.settle(world.broker.close());
    expect(() => world.client({ transport: world.broker })).toThrow(/closed/);
  });
});
