/** What a call over a direct route does while nothing fails. */
import { describe, expect, it } from "vitest";
import { createClient, createNode, type HandlerContext, InvalidOptionError, pool, poolAt } from "../../../src/index.js";
import { offerDirectly } from "../../../src/pools/direct/offers.js";
import { prometheusMetrics } from "../../../src/prometheus.js";
import { forever } from "../../tree/node/kit.js";
import { DirectStage, isDirect, tally } from "./kit.js";

describe("options", () => {
  it.each([
    ["serving", { direct: true, serving: "one" }],
    ["callsPerMemberMax", { direct: true, callsPerMemberMax: 4 }],
    ["ticketMs", { direct: true, ticketMs: 0 }],
    ["ticketMs", { ticketMs: 1_000 }],
  ] as const)("a pool rejects %s in %j", (option, options) => {
    expect(() => pool("orders", options)).toThrow(InvalidOptionError);
    expect(() => pool("orders", options)).toThrow(option);
  });
});

describe("discovery", () => {
  it("sends the first call through the tree and later ones past the root", async () => {
    const stage = new DirectStage();
    await stage.join("a");
    await stage.join("b");
    const gateway = stage.gateway();
    await stage.calls(gateway, 1);
    await stage.run(10);
    const { publishes } = stage.processOf(stage.shop);
    expect(tally(await stage.calls(gateway, 100))).toEqual({ a: 50, b: 50 });
    expect(tally(stage.routes)).toEqual({ noTicket: 1, direct: 100 });
    expect(stage.processOf(stage.shop).publishes).toBe(publishes);
  });

  it("uses no new subject and no extra authorize call without a direct pool", async () => {
    const asked: string[] = [];
    const stage = new DirectStage({ direct: false }, { authorize: ({ name }) => asked.push(name) > 0 });
    const { gateway } = await stage.open(["a"]);
    await stage.calls(gateway, 2);
    expect(stage.routes).toEqual(["none", "none"]);
    expect(stage.wire.filter(isDirect)).toEqual([]);
    expect(tally(asked)).toEqual({ work: 8 });
  });

  it("works for a node in another branch, a member, and an ancestor's command", async () => {
    const stage = new DirectStage({}, { children: [{ id: "eu" }] });
    const { telemetry, commands } = stage;
    const eu = stage.node({ path: "shop.eu", children: [pool("orders", { direct: true })] });
    const member = stage.node({ path: "shop.eu.orders.a", commands, telemetry });
    const billing = stage.node({ path: "shop.billing", telemetry });
    await stage.up(stage.shop, eu, member, billing);
    const callAll = (): Promise<unknown> =>
      Promise.all([
        stage.shop.command("eu.orders", "work", 0),
        member.call("shop.eu.orders", "work", 0),
        billing.call("shop.eu.orders", "work", 0),
      ]);
    await stage.settle(callAll());
    await stage.run(10);
    stage.processOf(eu).stop();
    await stage.settle(callAll(), 10);
    expect(stage.routes.slice(2)).toEqual(["direct", "direct"]);
  });

  it("keeps calls with a commandId, the parent's own calls and pool queries on the tree", async () => {
    const stage = new DirectStage();
    const { gateway } = await stage.open(["a", "b"]);
    const sinceMs = stage.nowMs;
    expect(new Set(await stage.calls(gateway, 3, { commandId: "once" })).size).toBe(1);
    expect(stage.runs).toHaveLength(1);
    await stage.inTurn(3);
    const status = await stage.settle(poolAt(gateway, "shop.orders").status());
    expect(status).toMatchObject({ direct: true, members: [{ direct: true }, { direct: true }] });
    expect(tally(stage.routes)).toEqual({ commandId: 3, none: 1 });
    expect(stage.sent("command.run", { sinceMs }).filter(isDirect)).toEqual([]);
  });

  it("works between nodes that share a memory transport", async () => {
    const stage = new DirectStage();
    const shared = { transport: stage.broker, clock: stage.clock };
    const shop = createNode({ ...shared, path: "shop", children: [pool("orders", { direct: true })] });
    const member = createNode({ ...shared, path: "shop.orders.a", commands: stage.commands });
    await stage.up(shop, member);
    const gateway = createClient({ ...shared, root: "shop", name: "web", telemetry: stage.telemetry });
    await stage.warmUp(gateway);
    await stage.run(100_000);
    expect(await stage.calls(gateway, 2)).toEqual(["a", "a"]);
    expect(stage.routes).toEqual(["direct", "direct"]);
    await stage.end(gateway, member, shop);
  });
});

describe("a direct call", () => {
  it("carries its caller, headers, deadline and progress", async () => {
    const stage = new DirectStage();
    const work = (_: unknown, { caller, meta, progress, remainingMs }: HandlerContext): unknown => {
      progress("half");
      return { caller, meta, remainingMs: remainingMs() };
    };
    const { gateway } = await stage.open(["a"], { commands: { work } });
    const steps: unknown[] = [];
    const options = { meta: { tenant: "t1" }, timeoutMs: 700, onProgress: (step: unknown) => steps.push(step) };
    const answer = await stage.settle(stage.call(gateway, 0, options));
    expect(answer).toEqual({ caller: gateway.path, meta: { tenant: "t1" }, remainingMs: 700 });
    expect([steps, stage.routes]).toEqual([["half"], ["direct"]]);
  });

  it("aborts its handler when it is cancelled or times out", async () => {
    const stage = new DirectStage();
    const signals: AbortSignal[] = [];
    const work = (ms: number, { signal }: HandlerContext): unknown =>
      ms === 0 ? "" : signals.push(signal) && forever();
    const { gateway } = await stage.open(["a"], { commands: { work } });
    const controller = new AbortController();
    const cancelled = stage.call(gateway, 1, { signal: controller.signal }).catch((reason: unknown) => reason);
    await stage.run(10);
    controller.abort("enough");
    expect(await stage.settle(cancelled)).toBe("enough");
    expect(await stage.settle(stage.call(gateway, 1, { timeoutMs: 100 }))).toBe("timedOut DEADLINE_EXCEEDED");
    await stage.run(10);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
  });

  it("may take longer than deadMs while its member answers probes", async () => {
    const stage = new DirectStage();
    const { gateway } = await stage.open(["a"]);
    expect(await stage.settle(stage.call(gateway, 25_000))).toBe("a");
  });

  it("goes to the member that the pool would choose for its key", async () => {
    const stage = new DirectStage();
    const { gateway } = await stage.open(["a", "b", "c"]);
    for (const key of ["k1", "k2", "k3", "k4", "k5", "k6"]) {
      expect(await stage.calls(gateway, 1, { key })).toEqual(await stage.inTurn(1, { key }));
    }
    expect(tally(stage.routes)).toEqual({ direct: 6 });
  });

  it("avoids a member that keeps failing", async () => {
    const stage = new DirectStage({ spare: { afterFailures: 2, forMs: 5_000 } });
    const { gateway } = await stage.open(["a"]);
    await stage.join("b", { commands: { work: () => Promise.reject(new Error("broken")) } });
    await stage.run(300);
    expect(tally(await stage.calls(gateway, 20))).toEqual({ a: 18, "failed HANDLER_FAILED": 2 });
    await stage.run(5_000);
    expect(tally(await stage.calls(gateway, 20))).toEqual({ a: 19, "failed HANDLER_FAILED": 1 });
  });

  it("tries another member if one does not serve its operation", async () => {
    const stage = new DirectStage();
    await stage.join("old");
    await stage.join("new", { commands: { refund: () => "refunded" } });
    const gateway = stage.gateway();
    await stage.warmUp(gateway, "refund");
    const calls = Array.from({ length: 4 }, () => stage.call(gateway, 0, {}, "refund"));
    expect(tally(await stage.all(...calls))).toEqual({ refunded: 4 });
    expect(tally(stage.routes)).toEqual({ direct: 4 });
  });

  it("is counted by route and reason", async () => {
    const stage = new DirectStage();
    const telemetry = prometheusMetrics();
    await stage.open(["a"], {}, { telemetry });
    const text = await stage.settle(telemetry.text());
    expect(text).toMatch(/routed_calls_total\{.*route="direct",reason="none"\} 5\n/);
    expect(text).toMatch(/routed_calls_total\{.*route="tree",reason="noTicket"\} 1\n/);
  });
});

describe("back-pressure", () => {
  const small = { concurrency: 1, queueMax: 2 };

  it("queues at the caller beyond the window, in order, up to linkQueueMax", async () => {
    const stage = new DirectStage();
    const { gateway } = await stage.open(["a"], small, { linkQueueMax: 4 });
    const ends: number[] = [];
    const calls = Array.from({ length: 9 }, (_, at) => stage.call(gateway, 10).finally(() => ends.push(at)));
    expect(tally(await stage.all(...calls))).toEqual({ a: 7, "notStarted OVERLOADED": 2 });
    expect(ends).toEqual([7, 8, 0, 1, 2, 3, 4, 5, 6]);
  });

  it("rejects a second caller at a full member without the tree, and serves it afterwards", async () => {
    const stage = new DirectStage();
    const { gateway } = await stage.open(["a"], small);
    const other = stage.gateway();
    await stage.warmUp(other);
    const filling = [1, 2, 3].map(() => stage.call(gateway, 100));
    await stage.run(1);
    expect(await stage.calls(other, 1)).toEqual(["notStarted OVERLOADED"]);
    await stage.all(...filling);
    expect(await stage.calls(other, 1)).toEqual(["a"]);
    expect(tally(stage.routes)).toEqual({ direct: 5 });
  });

  it("sends callers beyond directSessionsMax through the tree", async () => {
    const stage = new DirectStage();
    await stage.open(["a"], { directSessionsMax: 1 });
    const other = stage.gateway();
    await stage.warmUp(other);
    expect(await stage.calls(other, 2)).toEqual(["a", "a"]);
    expect(stage.routes).not.toContain("direct");
  });
});

describe("a node that offers its own operations", () => {
  const SEND = "ft.actor.order.send";

  it.each(["shop", "shop.eu.host"])("is called directly at %s, after every rule on the way", async (path) => {
    const asked = new Set<string>();
    const commands = { [SEND]: () => "sent", other: () => "other" };
    const authorize = ({ name }: { readonly name: string }): boolean => asked.add(name).size > 0;
    const stage = new DirectStage({}, { commands, authorize, authorizeCacheMs: 30_000 });
    const host = stage.node({ path: "shop.eu.host", commands, authorize });
    offerDirectly(path === "shop" ? stage.shop : host, [SEND]);
    await stage.up(stage.shop, stage.node({ path: "shop.eu" }), host);
    const gateway = stage.gateway();
    for (const name of [SEND, "other", SEND, "other"]) {
      await stage.settle(gateway.call(path, name));
      await stage.run(10);
    }
    expect(stage.routes).toEqual(["noTicket", "noTicket", "direct", "noTicket"]);
    expect([...asked]).toEqual([SEND, "other"]);
  });

  it("is called while the root is frozen, and found again in a new process", async () => {
    const stage = new DirectStage();
    const startHost = async (answer: string) => {
      const host = stage.node({ path: "shop.host", commands: { [SEND]: () => answer } });
      offerDirectly(host, [SEND]);
      await stage.up(stage.shop, host);
      return host;
    };
    const first = await startHost("first");
    const gateway = stage.gateway();
    const sendAfter = (ms: number): Promise<unknown> =>
      stage.run(ms).then(() => stage.settle(gateway.call("shop.host", SEND), 100));
    await sendAfter(100);
    await stage.run(10);
    stage.processOf(stage.shop).stop();
    expect(await sendAfter(30_000)).toBe("first");
    stage.processOf(stage.shop).continue();
    await stage.run(6_000);
    await stage.settle(first.stop());
    await startHost("second");
    expect([await sendAfter(10), await sendAfter(1_500)]).toEqual(["second", "second"]);
    expect(stage.routes).toEqual(["noTicket", "direct", "noMember", "direct"]);
  });
});
