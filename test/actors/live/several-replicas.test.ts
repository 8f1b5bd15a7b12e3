/** Live actors on plain nodes in simulated processes, with the default timeouts. */
import { describe, expect, it } from "vitest";
import { liveActors } from "../../../src/actors/live/live.js";
import { countLive, describeLive } from "../../../src/actors/live/queries.js";
import { createNode } from "../../../src/index.js";
import { Cluster, type ClusterOptions, range } from "../cluster/kit.js";
import { charger, statesOf } from "./kit.js";
import { member } from "./rooms-kit.js";

async function startThree(options: ClusterOptions = {}) {
  const cluster = new Cluster({ isHosting: false, ...options });
  const nodes = ["a", "b", "c"].map((name) => cluster.node(name));
  await cluster.settle(Promise.all(nodes.map((node) => node.until("SYNCHRONIZED"))));
  const of = (name: string) => liveActors(cluster.world.node(name)).of(charger);
  await cluster.settle(of("a").count());
  const changeRoot = (): void => {
    cluster.world.kill("shop");
    cluster.world.process("shop", (here) => createNode({ path: "shop", ...here }));
  };
  return { cluster, world: cluster.world, a: of("a"), b: of("b"), c: of("c"), changeRoot };
}

describe("a start", () => {
  it("has ended its predecessor when it resolves, also if its clock is behind", async () => {
    const { cluster, world, a, b, c } = await startThree();
    const first = await cluster.settle(a.start("x"));
    await cluster.settle(c.send("x", { type: "start" }));
    const { clock } = world.node("b");
    clock.wallNow = () => 1_000;
    const view = await cluster.settle(b.start("x").then(() => c.send("x", { type: "add", item: 1 })));
    expect([view.value, await first.ended]).toEqual(["idle", "replaced"]);
  });

  it("is found at once although the replica of its predecessor has died", async () => {
    const { cluster, world, a, b, c } = await startThree();
    await cluster.settle(a.start("x"));
    await cluster.settle(c.get("x"));
    world.kill("a");
    const view = await cluster.settle(
      b.start("x").then(() => c.send("x", { type: "start" })),
      3_000,
    );
    expect(view.value).toBe("charging");
  });

  it("runs without a root, and afterwards only the later one does", async () => {
    const { cluster, world, a, b, c } = await startThree();
    world.kill("shop");
    const first = await cluster.settle(b.start("x"), 3_100);
    await cluster.settle(a.start("x"), 3_100);
    expect((await cluster.settle(a.send("x", { type: "start" }), 10)).value).toBe("charging");
    world.process("shop", (here) => createNode({ path: "shop", ...here }));
    expect(await cluster.settle(first.ended, 10_000)).toBe("replaced");
    expect(await cluster.settle(c.list())).toMatchObject([{ id: "x", replica: "shop.a" }]);
  });
});

describe("calls from another replica", () => {
  it("apply each event once and in order, through losses and a change of the root", async () => {
    const { cluster, world, a, b, changeRoot } = await startThree({ network: { drop: 0.1, duplicate: 0.1 } });
    await cluster.settle(a.start("x"));
    const sends: Promise<unknown>[] = [];
    for (const item of range(200)) {
      sends.push(b.send("x", { type: "add", item }));
      if (item === 50) changeRoot();
      await world.run(10);
    }
    await cluster.settle(Promise.all(sends));
    expect((await cluster.settle(a.get("x")))?.context.seen).toEqual(range(200));
  });

  it("find all actors while a new root rebuilds its list, and page a long one", async () => {
    const { cluster, a, b, c, changeRoot } = await startThree();
    const ids = range(1_200).map((n) => `${String(n).padStart(4, "0")}.*>${"é".repeat(500)}`);
    await cluster.settle(Promise.all(ids.map((id, n) => (n % 10 === 0 ? b : a).start(id))));
    changeRoot();
    const views = await cluster.settle(Promise.all(ids.map((id) => c.get(id))));
    expect(views.filter((view) => view === null)).toEqual([]);
    expect((await cluster.settle(c.list({ limit: 2_000 }))).map(({ id }) => id)).toEqual(ids);
    expect((await cluster.settle(c.list({ limit: 2, after: ids[9] as string }))).map(({ id }) => id)).toEqual(
      ids.slice(10, 12),
    );
  });

  it("get answers that together exceed a message", async () => {
    const { cluster, a, b } = await startThree();
    await (await cluster.settle(a.start("x"))).send({ type: "add", item: "x".repeat(200_000) });
    const views = await cluster.settle(Promise.all(range(20).map((item) => b.send("x", { type: "add", item }))));
    expect(views.map(({ context }) => context.seen.length)).toEqual(range(20).map((n) => n + 2));
  });

  it("say that the actor is gone after a kill, and whether an event may have been applied", async () => {
    const { cluster, world, a, b, c } = await startThree();
    await cluster.settle(a.start("x"));
    const states = statesOf(c.watch("x"));
    await cluster.settle(b.send("x", { type: "start" }));
    await world.run(100);
    world.kill("a");
    const sent = b.send("x", { type: "start" }).catch((error: unknown) => error);
    await world.run(10_000);
    expect(states).toEqual(["idle", "charging", null]);
    expect(await cluster.settle(sent, 1)).toMatchObject({ code: "ACTOR_NOT_FOUND", outcome: "unknown" });
    await expect(cluster.settle(c.send("x", { type: "start" }), 100)).rejects.toMatchObject({ outcome: "notStarted" });
    await cluster.settle(b.start("x"));
    await world.run(100);
    expect(states.at(-1)).toBe("idle");
  });

  it.each([0, 700, 1_400])("say that it is gone within the detector's time after a kill at %i ms", async (atMs) => {
    const { cluster, world, a, b, c } = await startThree();
    await cluster.settle(a.start("x"));
    const states = statesOf(c.watch("x"));
    await world.run(100 + atMs);
    await cluster.settle(a.count());
    world.kill("a");
    await world.run(9_400);
    expect(await cluster.settle(b.get("x"), 300)).toBeNull();
    expect(states).toEqual(["idle", null]);
  });

  it("wait after an outage for the actors that were started during it", async () => {
    const { cluster, world, a, b, c } = await startThree();
    await cluster.settle(a.start("before"));
    for (const name of ["shop", "a", "b", "c"]) world.host(name).disconnect();
    await cluster.settle(Promise.all([a.start("x"), b.start("y")]));
    const answers = Promise.all([c.get("x"), c.get("y"), c.count(), c.get("none")]);
    for (const name of ["shop", "c", "a", "b"]) {
      world.host(name).reconnect();
      await world.run(700);
    }
    expect(await cluster.settle(answers, 1_000)).toMatchObject([
      { value: "idle" },
      { value: "idle" },
      { total: 3 },
      null,
    ]);
  });

  it("say at once that the actor is gone after a stop", async () => {
    const { cluster, world, a, b } = await startThree();
    await cluster.settle(a.start("x"));
    const until = b.until("x", "charging").catch((error: unknown) => error);
    await world.run(100);
    await cluster.settle(world.node("a").stop(), 1_000);
    expect(await cluster.settle(until, 500)).toMatchObject({ code: "ACTOR_NOT_FOUND" });
    expect(await cluster.settle(b.count(), 100)).toEqual({ total: 0, byState: {} });
  });

  it("find an actor again whose replica was given up for a while", async () => {
    const { cluster, world, a, b } = await startThree();
    await cluster.settle(a.start("x"));
    const states = statesOf(b.watch("x"));
    await world.run(100);
    world.host("a").pause(15_000);
    await world.run(20_000);
    expect(states).toEqual(["idle", null, "idle"]);
  });
});

it("lets a client count the kinds and read an actor", async () => {
  const { cluster, a, b } = await startThree();
  await cluster.settle(Promise.all([a.start("x"), b.start("y")]));
  await cluster.settle(a.send("y", { type: "start" }));
  const client = cluster.client();
  await cluster.world.run(1_000);
  expect(await cluster.settle(countLive(client))).toEqual([
    { kind: "charger", total: 2, byState: { charging: 1, idle: 1 }, byReplica: { "shop.a": 1, "shop.b": 1 } },
  ]);
  expect((await cluster.settle(describeLive(client, { kind: "charger", id: "y" })))?.current?.value).toBe("charging");
});

it("lists and counts without a dead replica that lacks the kind", async () => {
  const { cluster, world, a, b, c } = await startThree();
  await cluster.settle(Promise.all([a.start("x"), liveActors(world.node("b")).of(member).start("ada", [])]));
  await (await cluster.settle(b.start("y"))).stop();
  await world.run(100);
  world.kill("b");
  expect(await cluster.settle(Promise.all([c.list(), c.count()]), 100)).toMatchObject([[{ id: "x" }], { total: 1 }]);
});

it("says whether an event was handled, also for a repeated key", async () => {
  const { cluster, a, b } = await startThree();
  const here = await cluster.settle(a.start("x"));
  const sends = ["k", "l", "k", "l"].map((idempotencyKey) => b.send("x", { type: "start" }, { idempotencyKey }));
  expect((await cluster.settle(Promise.all(sends))).map(({ isHandled }) => isHandled)).toEqual([
    true,
    false,
    true,
    false,
  ]);
  expect((await here.send({ type: "start" })).isHandled).toBe(false);
  expect((await here.send({ type: "unplug" })).isHandled).toBe(true);
});
