/** Who belongs to a pool, and what becomes of the members when its parent changes. */
import { describe, expect, it } from "vitest";
import { type CommandError, createClient, memberPath, memoryLog, pool, poolAt } from "../../src/index.js";
import { natsPermissions } from "../../src/nats.js";
import { hosting, locks } from "../../src/services.js";
import { logbook } from "../tree/node/kit.js";
import { Stage } from "./kit.js";

it("a pool below its minimum is DEGRADED, says so, and serves on", async () => {
  const stage = new Stage({ membersMin: 2 });
  const a = await stage.join("a");
  const state = () => stage.shop.child("orders")?.status?.state;
  expect(state()).toBe("DEGRADED");
  await stage.join("b");
  expect(state()).toBe("SYNCHRONIZED");
  void a.drain();
  await stage.run(60_000);
  expect(state()).toBe("DEGRADED");
  expect(stage.log.lines.filter(({ event }) => event === "pool.short")).toHaveLength(1);
  expect(await stage.inTurn(2)).toEqual(["b", "b"]);
});

it("a member beyond the maximum is told why it waits, and gets the next free place at once", async () => {
  const stage = new Stage({ membersMax: 1 });
  const a = await stage.join("a");
  const b = stage.member("b");
  await b.start();
  await stage.run(60_000);
  expect(b.health.why).toContain("membersMax");
  await stage.end(a);
  await stage.until(() => b.health.ready, "b ready", 150);
});

it("a member that FAILED gets nothing until it has recovered, and answers what it had", async () => {
  const stage = new Stage();
  const a = await stage.join("a");
  const begun = stage.work(50);
  await stage.join("b");
  a.fail("broken");
  expect(await stage.inTurn(2)).toEqual(["b", "b"]);
  expect(await stage.settle(begun)).toBe("a");
});

it("a member that was cut off and forgotten joins again", async () => {
  const stage = new Stage();
  const a = stage.processOf(await stage.join("a"));
  a.disconnect();
  await stage.run(11_000);
  expect(await stage.states()).toEqual({});
  a.reconnect();
  expect(await stage.inTurn(1)).toEqual(["a"]);
});

describe("the parent", () => {
  it("finishes the pool's calls when it stops, and leaves the members to its successor", async () => {
    const stage = new Stage();
    await stage.join("a");
    const begun = stage.work(7_000);
    await stage.settle(stage.shop.stop());
    expect(await begun).toBe("a");
    const next = stage.node({ path: "shop", children: [pool("orders")] });
    await next.start();
    expect(await stage.settle(next.command("orders", "work"), 500)).toBe("a");
  });

  // It ended one pool while the other still took calls that needed it.
  it("finishes what leads from one pool to another when it stops under a client's load", async () => {
    const stage = new Stage({}, { children: [pool("orders"), pool("prices")] });
    const order = async (): Promise<unknown> => [
      await a.call("shop.prices", "work", 50),
      await a.call("shop.prices", "work", 50),
    ];
    const a = await stage.join("a", { commands: { order } });
    await stage.up(stage.node({ path: "shop.prices.p", commands: stage.commands }));
    const { transport, clock } = stage.process();
    const client = createClient({ root: "shop", name: "gateway", transport, clock });
    const calls: Promise<string>[] = [];
    for (let n = 0; n < 30; n++) {
      if (n === 10) void stage.shop.stop();
      calls.push(
        client.call("shop.orders", "order").then(
          () => "completed",
          ({ status }: CommandError) => status,
        ),
      );
      await stage.run(17);
    }
    expect(stage.shop.health.live).toBe(false);
    expect(new Set(await stage.all(...calls))).toEqual(new Set(["completed", "notStarted"]));
  });

  it("hosts locks for the members, and shows them in its tree", async () => {
    const stage = new Stage();
    stage.shop = stage.node({
      path: "shop",
      children: [pool("orders")],
      ...hosting(memoryLog({ clock: stage.clock })),
    });
    await stage.settle(stage.shop.start());
    const a = await stage.join("a");
    const held = await stage.settle(locks(a).acquire("stock"));
    const next = locks(await stage.join("b")).acquire("stock");
    await stage.end(a);
    expect((await stage.settle(next)).token).toBeGreaterThan(held.token);
    const rows = await stage.settle(stage.shop.tree("shop"));
    expect(rows.map(({ path }) => path)).toEqual(["shop", "shop.orders", "shop.orders.b"]);
  });

  it("ends the members when it shuts the tree down", async () => {
    const stage = new Stage();
    const a = await stage.join("a");
    await stage.settle(stage.shop.shutdownTree());
    expect(await stage.settle(a.ended)).toBe("shutdown");
  });

  it("adds, ends, restarts and deletes a pool at run time, which its members outlive", async () => {
    const stage = new Stage({}, { children: [] });
    const { shop } = stage;
    await stage.up(shop);
    await stage.settle(shop.startChild(pool("orders")));
    await stage.join("a");
    await stage.settle(shop.terminateChild("orders"));
    const waiting = stage.work();
    await stage.settle(shop.restartChild("orders"));
    expect(await stage.settle(waiting)).toBe("a");
    await stage.settle(shop.terminateChild("orders"));
    const last = stage.work();
    shop.deleteChild("orders");
    expect(await last).toBe("notStarted UNAVAILABLE");
  });

  it("has its pool again after it FAILED", async () => {
    const stage = new Stage();
    await stage.join("a");
    stage.shop.fail("broken");
    expect(await stage.inTurn(1)).toEqual(["notStarted NOT_READY"]);
    expect(await stage.inTurn(1, { idempotent: true })).toEqual(["a"]);
  });

  it("has its rule asked for calls between members", async () => {
    const stage = new Stage({}, { authorize: () => false });
    const a = await stage.join("a");
    expect(await stage.failure(a.call("shop.orders", "work"))).toMatchObject({ code: "FORBIDDEN" });
  });
});

describe("bad input", () => {
  it("a member of an unknown pool says what to check, once in its log and to whoever waits", async () => {
    const stage = new Stage();
    const { lines, logger } = logbook();
    const lost = stage.node({ path: memberPath("shop.ordres"), logger });
    await stage.up(stage.shop);
    await lost.start();
    expect(await stage.failure(lost.until("SYNCHRONIZED", { timeoutMs: 60_000 }))).toMatchObject({
      code: "WAIT_TIMED_OUT",
      message: expect.stringMatching(/shop.ordres has never answered.*a pool must be declared/),
    });
    expect(lines.filter(({ event }) => event === "parent.missing")).toHaveLength(1);
    expect(await stage.failure(poolAt(stage.shop, "shop.ordres").status())).toMatchObject({ code: "UNKNOWN_CHILD" });
  });

  it.each([
    ["membersMin", { membersMin: 0 }],
    ["membersMax", { membersMin: 3, membersMax: 2 }],
    ["whenEmpty", { whenEmpty: "drop" }],
    ["serving", { serving: 1 }],
    ["callsPerMemberMax", { callsPerMemberMax: 0.5 }],
    ["spare", { spare: true }],
    ["spare.forMs", { spare: { forMs: -1 } }],
    ["size", { size: 4 }],
  ])("the option %s is named", (name, options) => {
    const error = { code: "INVALID_OPTION", message: expect.stringContaining(name) };
    expect(() => pool("orders", options as never)).toThrow(expect.objectContaining(error));
  });

  it.each(["", 7, "k".repeat(257), "\ud800"])("key %# is refused", async (key) => {
    await expect(new Stage().work(0, { key: key as string })).rejects.toMatchObject({ option: "key" });
  });

  it.each([
    () => pool("shop.orders"),
    () => memberPath("shop.*"),
    () => natsPermissions("shop.*", { tree: "t", members: true }),
    () => natsPermissions("shop", { tree: "t", pools: ["*"] }),
  ])("path %# is refused", (act) => {
    expect(act).toThrow(expect.objectContaining({ code: "INVALID_PATH" }));
  });
});
