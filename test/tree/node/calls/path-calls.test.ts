/** Any node calls any other by its path: the call turns at the nearest ancestor that both have, and the handler knows who calls. */
import { describe, expect, it } from "vitest";
import type { HandlerContext, Node, NodeOptions } from "../../../../src/index.js";
import { gate, logbook, World } from "../kit.js";

type Options = Partial<NodeOptions>;

/** shop with orders (eu, us) and prices. */
async function shop(given: Readonly<Record<string, Options>> = {}) {
  const world = new World();
  const node = (path: string, children: readonly string[]): Node =>
    world.node({ path, children: children.map((id) => ({ id })), ...given[path] });
  const nodes = {
    root: node("shop", ["orders", "prices"]),
    orders: node("shop.orders", ["eu", "us"]),
    prices: node("shop.prices", []),
    eu: node("shop.orders.eu", []),
    us: node("shop.orders.us", []),
  };
  for (const each of Object.values(nodes)) await each.start();
  await world.until(() => Object.values(nodes).every(({ state }) => state === "SYNCHRONIZED"), "all are ready");
  return { world, ...nodes };
}

/** What a handler knows of who called it. */
const tell = (input: unknown, { caller, path, correlationId }: HandlerContext) => ({
  input,
  caller,
  path,
  isFirst: correlationId !== "",
});

const served = { commands: { tell } };

describe("call", () => {
  const everywhere = Object.fromEntries(
    ["shop", "shop.orders", "shop.prices", "shop.orders.eu", "shop.orders.us"].map((path) => [path, served]),
  );

  it.each([
    ["a sibling", "eu", "shop.orders.us"],
    ["another branch", "eu", "shop.prices"],
    ["an ancestor", "eu", "shop"],
    ["a node below", "root", "shop.orders.eu"],
    ["a child", "orders", "shop.orders.eu"],
    ["itself", "eu", "shop.orders.eu"],
    ["itself, as the root", "root", "shop"],
    ["a node below another branch", "prices", "shop.orders.us"],
  ] as const)("%s", async (_, from, path) => {
    const { world, ...nodes } = await shop(everywhere);
    const caller = nodes[from];
    const answer = await world.settle(caller.call(path, "tell", 7));
    expect(answer).toEqual({ input: 7, caller: caller.path, path, isFirst: true });
  });

  it("tells requests and commands who calls, too", async () => {
    const { world, eu, root } = await shop({ shop: { requests: { tell } }, "shop.orders.eu": served });
    expect(await world.settle(eu.request("tell"))).toMatchObject({ caller: "shop.orders.eu" });
    expect(await world.settle(root.command("orders.eu", "tell"))).toMatchObject({ caller: "shop" });
  });

  it("to a path of another tree is refused with what to do", async () => {
    const { world, eu } = await shop();
    expect(await world.failure(eu.call("market.orders", "tell"))).toMatchObject({
      code: "OUTSIDE_TREE",
      status: "notStarted",
      message: expect.stringContaining("market.orders is not in the tree of shop"),
    });
  });

  it("to a child that does not exist names it", async () => {
    const { world, eu } = await shop();
    expect(await world.failure(eu.call("shop.stock", "tell"))).toMatchObject({ code: "UNKNOWN_CHILD" });
  });

  it("is cancelled where it runs when the caller gives up", async () => {
    const { opened: aborted, open } = gate<string>();
    const wait = (_: unknown, { signal }: HandlerContext) => {
      signal.addEventListener("abort", () => open("aborted"));
      return new Promise(() => {});
    };
    const { world, eu } = await shop({ "shop.prices": { commands: { wait } } });
    const controller = new AbortController();
    const call = eu.call("shop.prices", "wait", null, { signal: controller.signal });
    await world.run(50);
    controller.abort(new Error("enough"));
    expect(await world.failure(call)).toMatchObject({ message: "enough" });
    expect(await world.settle(aborted)).toBe("aborted");
  });

  it("to itself that takes too long has timed out, and was not cancelled", async () => {
    const { world, eu } = await shop({ "shop.orders.eu": { commands: { wait: () => new Promise(() => {}) } } });
    expect(await world.failure(eu.call("shop.orders.eu", "wait", null, { timeoutMs: 500 }))).toMatchObject({
      status: "timedOut",
      code: "DEADLINE_EXCEEDED",
    });
    expect(eu.status.running).toBe(0);
  });

  // The handler that called was forgotten as it began: it had no deadline, and ran again when it was asked for again.
  it("to itself by a handler: both are known until they end", async () => {
    const steps: string[] = [];
    const inner = () => void steps.push("inner");
    const outer = async (_: unknown, { call }: HandlerContext) => {
      const called = call("shop.orders.eu", "inner");
      steps.push("outer goes on");
      await called;
      return new Promise(() => {});
    };
    const { world, eu, orders } = await shop({ "shop.orders.eu": { commands: { inner, outer } } });
    const asked = orders.tryCommand("eu", "outer", null, { timeoutMs: 1_000 });
    await world.run(500);
    expect([steps, eu.status.running]).toEqual([["outer goes on", "inner"], 1]);
    expect(await world.settle(asked)).toMatchObject({ status: "timedOut" });
    expect(eu.status.running).toBe(0);
  });

  it("runs once for one key of one caller; another caller's key is another call", async () => {
    const runs: string[] = [];
    const note = (_: unknown, { caller }: HandlerContext) => runs.push(String(caller));
    const { world, eu, us, root } = await shop({ "shop.prices": { commands: { note } } });
    const key = { commandId: "order-1" };
    await world.settle(eu.call("shop.prices", "note", null, key));
    await world.settle(eu.call("shop.prices", "note", null, key));
    await world.settle(us.call("shop.prices", "note", null, key));
    await world.settle(root.call("shop.prices", "note", null, key));
    expect(runs).toEqual(["shop.orders.eu", "shop.orders.us", "shop"]);
  });

  it("runs once at each node that one key is given to, also at the same time", async () => {
    const { world, eu } = await shop(everywhere);
    const key = { commandId: "order-1" };
    const paths = ["shop", "shop.orders", "shop.prices", "shop.orders.us", "shop.orders.eu"];
    const ask = () => world.settle(Promise.all(paths.map((path) => eu.call(path, "tell", null, key))));
    for (const answers of [await ask(), await ask()]) expect(answers).toMatchObject(paths.map((path) => ({ path })));
    const failed = await world.failure(eu.call("shop.prices", "no such", null, { commandId: "order-2" }));
    expect(failed).toMatchObject({ commandId: "order-2" });
  });

  it("that a newer process of the caller repeats is answered to both, and runs once", async () => {
    const { opened, open } = gate<string>();
    let runs = 0;
    const work = (): Promise<string> => (runs++, opened);
    const { world, prices } = await shop({ "shop.orders.eu": { commands: { work } } });
    const shared = { commandId: "order-1", timeoutMs: 20_000 };
    const first = prices.call("shop.orders.eu", "work", null, shared);
    await world.run(100);
    const newer = world.node({ path: "shop.prices" });
    await newer.start();
    await world.until(() => newer.state === "SYNCHRONIZED", "the newer process is ready");
    const second = newer.call("shop.orders.eu", "work", null, shared);
    const given = new AbortController();
    const third = world.failure(newer.call("shop.orders.eu", "work", null, { ...shared, signal: given.signal }));
    await world.run(100);
    given.abort(new Error("enough"));
    await third;
    open("done");
    expect(await world.settle(Promise.all([first, second]))).toEqual(["done", "done"]);
    expect(runs).toBe(1);
  });
});

describe("authorize", () => {
  it("forbids a call at the ancestor where it turns", async () => {
    const { world, eu, us } = await shop({
      "shop.orders": { authorize: ({ caller }) => caller !== "shop.orders.eu" },
      "shop.orders.us": served,
      "shop.orders.eu": served,
    });
    expect(await world.failure(eu.call("shop.orders.us", "tell"))).toMatchObject({
      code: "FORBIDDEN",
      status: "notStarted",
      message: expect.stringContaining("shop.orders does not let shop.orders.eu call shop.orders.us"),
    });
    expect(await world.settle(us.call("shop.orders.eu", "tell"))).toMatchObject({ caller: "shop.orders.us" });
  });

  it("protects a branch from others, not from its ancestors", async () => {
    const asked: unknown[] = [];
    const authorize = (call: unknown): boolean => {
      asked.push(call);
      return false;
    };
    const { world, root, prices, orders } = await shop({
      "shop.orders": { authorize },
      "shop.orders.eu": served,
    });
    expect(await world.settle(root.command("orders.eu", "tell"))).toMatchObject({ caller: "shop" });
    expect(await world.settle(orders.command("eu", "tell"))).toMatchObject({ caller: "shop.orders" });
    expect(asked).toEqual([]);
    expect(await world.failure(prices.call("shop.orders.eu", "tell"))).toMatchObject({ code: "FORBIDDEN" });
    expect(asked).toEqual([{ caller: "shop.prices", path: "shop.orders.eu", name: "tell" }]);
  });

  it.each([
    ["throws", (): boolean => JSON.parse("no JSON") as boolean],
    ["is asynchronous by mistake, and throws", async () => JSON.parse("no JSON") as boolean],
  ])("that %s lets nothing pass, and its error is logged", async (_, rule) => {
    const { lines, logger } = logbook();
    const { world, eu } = await shop({ shop: { ...served, authorize: rule as () => boolean, logger } });
    expect(await world.failure(eu.call("shop", "tell"))).toMatchObject({ code: "FORBIDDEN" });
    await world.run(10);
    expect(lines).toContainEqual(expect.objectContaining({ event: "user.failed", what: "authorize" }));
  });
});
