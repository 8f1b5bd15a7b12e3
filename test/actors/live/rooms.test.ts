/** Rooms in simulated processes, and under `testApp`. */
import { describe, expect, it } from "vitest";
import { createMachine } from "xstate";
import { z } from "zod";
import { liveActors } from "../../../src/actors/live/live.js";
import { actorKind, liveKind, type RoomChange, sendToActor, sendToRoom } from "../../../src/app.js";
import { createNode } from "../../../src/index.js";
import { testApp } from "../../../src/testing/index.js";
import { Cluster, type ClusterOptions, range } from "../cluster/kit.js";
import { quiet } from "./kit.js";
import { enter, idsIn, member, memberMachine, say } from "./rooms-kit.js";
import { runtimeOf } from "../../../src/node-api/runtime-of.js";
import {
  type LiveMemory,
  type ReplicaContext,
  replicaContextOf,
  setReplica,
} from "../../../src/node-api/replica-context.js";
import type { NodeCore } from "../../../src/tree/node/core/core.js";

/** Ada is in the lobby on `a`, and Bob on `b`. `c` has not used rooms. */
async function startLobby(options: ClusterOptions = {}) {
  const cluster = new Cluster({ isHosting: false, ...options });
  const { world } = cluster;
  await cluster.settle(Promise.all(["a", "b", "c"].map((name) => cluster.node(name).until("SYNCHRONIZED"))));
  const of = (name: string) => liveActors(world.node(name)).of(member);
  await cluster.settle(of("a").count());
  const [ada, bob] = await cluster.settle(Promise.all([enter(of("a"), "ada"), enter(of("b"), "bob")]));
  await world.run(1_000);
  return { cluster, world, of, ada, bob, lobby: (name: string) => of(name).room("lobby") };
}

function limitLiveMemory(core: NodeCore, liveMemory: LiveMemory): void {
  setReplica(core, { ...(replicaContextOf(core) as ReplicaContext), liveMemory });
}

function loggerInto(events: unknown[]) {
  return { ...quiet, warn: (fields: object) => void events.push(fields) };
}

describe("broadcasts", () => {
  it.each([1, 2, 3])("arrive once and in order through losses and a change of the root (seed %i)", async (seed) => {
    const { world, ada, bob, lobby } = await startLobby({ seed, network: { drop: 0.1, duplicate: 0.1 } });
    for (const n of range(100)) {
      void lobby("a").broadcast(say(n), { except: "ada" });
      if (n === 50) world.kill("shop");
      if (n === 60) world.process("shop", (here) => createNode({ path: "shop", ...here }));
      await world.run(10);
    }
    await world.run(30_000);
    expect([ada.heard, bob.heard]).toEqual([[], range(100)]);
  });

  it("arrive from a drained replica, with a gap for what its feed still held", async () => {
    const { cluster, world, ada, bob, lobby } = await startLobby();
    await cluster.settle(world.node("a").drain());
    await world.run(20_000);
    await cluster.settle(lobby("a").broadcast(say(1)));
    await world.run(10_000);
    expect([ada.heard, bob.heard]).toEqual([[1], ["gap in lobby", 1]]);
  });

  it("arrive without a gap from a new replica that stops at once", async () => {
    const { cluster, world, ada, lobby } = await startLobby();
    for (const n of range(600)) void lobby("c").broadcast(say(n));
    await cluster.settle(world.node("c").stop(), 1_000);
    await world.run(40_000);
    expect(ada.heard).toEqual(range(600));
  });

  it("reach all members before a response does", async () => {
    const { cluster, world, of, lobby } = await startLobby();
    const cy = await cluster.settle(enter(of("a"), "cy"));
    await lobby("a").broadcast({ type: "ask" });
    await world.run(100);
    expect(cy.heard).toEqual(["question", "answer", "answer", "answer"]);
  });

  it("go on after a kill, which then gives one gap", async () => {
    const { cluster, world, of, ada, lobby } = await startLobby();
    await cluster.settle(enter(of("c"), "cy"));
    await world.run(100);
    world.kill("c");
    await lobby("b").broadcast(say(1));
    await world.run(30);
    expect([ada.heard, await idsIn(lobby("a"))]).toEqual([[1], "ada,bob,cy"]);
    await world.run(10_500);
    expect([ada.heard, await idsIn(lobby("a"))]).toEqual([[1, "gap in lobby"], "ada,bob"]);
  });

  it.each([15_000, 60_000])("resume with a gap after a partition of %i ms", async (ms) => {
    const { world, ada, bob, lobby } = await startLobby();
    world.network.partition(
      [world.host("b").name],
      ["shop", "a", "c"].map((name) => world.host(name).name),
    );
    await world.run(ms);
    await lobby("a").broadcast(say("missed"));
    await lobby("b").broadcast(say("local"));
    expect([await idsIn(lobby("a")), await idsIn(lobby("b"))]).toEqual(["ada", "ada,bob"]);
    world.heal();
    await world.run(8_000);
    await lobby("a").broadcast(say("again"));
    await world.run(100);
    expect(await idsIn(lobby("a"))).toBe("ada,bob");
    expect(ada.heard).toEqual(["gap in lobby", "missed", "gap in lobby", "again"]);
    expect([...new Set(bob.heard)]).toEqual(["local", "gap in lobby", "again"]);
  });

  it("queue during a restart, and an overflow gives a gap that bypasses the schema", async () => {
    await using app = await testApp({ name: "chat", logger: quiet });
    const events = z.union([
      z.object({ type: z.literal("say"), text: z.number() }),
      z.object({ type: z.literal("garbage") }),
    ]);
    const members = app.live.of(liveKind("member", memberMachine, { events, restart: "transient", queueMax: 2 }));
    const { heard } = await enter(members, "ada");
    const lobby = members.room("lobby");
    await expect(lobby.broadcast(say("text"))).rejects.toMatchObject({ code: "ACTOR_INVALID_EVENT" });
    await lobby.broadcast({ type: "garbage" });
    for (const n of range(5)) await lobby.broadcast(say(n));
    await app.pass(10_000);
    expect(heard).toEqual([0, 1, "gap in lobby"]);
  });

  it.for(["synchronous", "asynchronous"])(
    "pass a %s schema once, and become a gap where it rejects them",
    async (mode) => {
      const logged: unknown[] = [];
      const checked: unknown[] = [];
      const check = (given: unknown) => {
        const value = given as ReturnType<typeof say>;
        checked.push(value.text);
        return value.text === "new" ? { issues: [{ message: "unknown text" }] } : { value };
      };
      const validate = mode === "synchronous" ? check : async (given: unknown) => check(given);
      const events = { "~standard": { version: 1, vendor: "chat", validate } } as const;
      await using app = await testApp({ name: "chat", logger: loggerInto(logged) });
      const older = app.live.of(liveKind("member", memberMachine, { events }));
      const newer = app.live.of(member);
      const [ada, bob, cy] = await Promise.all([enter(older, "ada"), enter(older, "bob"), enter(newer, "cy")]);
      await older.room("lobby").broadcast(say("old"));
      await newer.room("lobby").broadcast(say("new"));
      await app.pass(1);
      expect([ada.heard, bob.heard]).toEqual([
        ["old", "gap in lobby"],
        ["old", "gap in lobby"],
      ]);
      expect(cy.heard).toEqual(["old", "new"]);
      expect(checked).toEqual(["old", "new"]);
      expect(logged).toMatchObject([{ event: "live.broadcastLost", err: { code: "ACTOR_INVALID_EVENT" } }]);
    },
  );

  it("come from durable machines, whose failures are logged", async () => {
    const logged: unknown[] = [];
    const bell = actorKind(
      "bell",
      createMachine({ entry: [sendToRoom(member, "", say(0)), sendToRoom(member, () => "lobby", say(1))] }),
    );
    await using app = await testApp({ name: "chat", actors: [bell], logger: loggerInto(logged) });
    const { heard } = await enter(app.live.of(member), "ada");
    await app.actors.of(bell).create("b", {});
    await app.pass(1);
    expect(heard).toEqual([1]);
    expect(logged).toMatchObject([{ event: "live.broadcastLost", kind: "member" }]);
  });
});

describe("presence", () => {
  it("reaches a new replica in pages, and leaves with a stopped one without a gap", async () => {
    const { cluster, world, of, lobby } = await startLobby();
    await cluster.settle(Promise.all(range(1_200).map((n) => enter(of("a"), `m${n}`, "x".repeat(1_000)))));
    await cluster.settle(lobby("a").broadcast(say("earlier")));
    const cy = await cluster.settle(enter(of("c"), "cy"));
    expect(await lobby("c").members()).toHaveLength(1_203);
    expect((await cluster.settle(of("c").count())).total).toBe(1_203);
    await cluster.settle(world.node("a").stop(), 1_000);
    expect([await idsIn(lobby("c")), cy.heard]).toEqual(["bob,cy", []]);
  });

  it("lists an id by its newest start, which inherits no room", async () => {
    const { cluster, world, of, ada, lobby } = await startLobby();
    await cluster.settle(of("c").start("ada", []));
    world.kill("b");
    await cluster.settle(enter(of("a"), "bob", "new"));
    expect(await lobby("a").members()).toEqual([{ id: "bob", meta: "new" }]);
    await ada.here.leave("lobby");
    await expect(ada.here.join("lobby")).rejects.toMatchObject({ code: "ACTOR_NOT_FOUND" });
  });

  it("is watched as differences, at most ten times a second", async () => {
    const { cluster, world, ada, bob, lobby } = await startLobby();
    const over = new AbortController();
    const changes: RoomChange[] = [];
    const watched = (async () => {
      for await (const change of lobby("a").watch({ signal: over.signal })) changes.push(change);
    })();
    for (const n of range(5)) {
      await world.run(10);
      await ada.here.join("lobby", { n });
    }
    await bob.here.leave("lobby");
    await world.run(500);
    await ada.here.join("lobby", { n: 4 });
    await world.run(500);
    over.abort();
    await cluster.settle(watched, 10);
    const both = [{ id: "ada" }, { id: "bob" }];
    const last = [{ id: "ada", meta: { n: 4 } }];
    expect(changes).toEqual([
      { members: both, joined: both, left: [] },
      { members: last, joined: last, left: [{ id: "bob" }] },
    ]);
  });

  it("is bounded", async () => {
    const { ada } = await startLobby();
    await expect(ada.here.join("")).rejects.toMatchObject({ code: "INVALID_OPTION" });
    await expect(ada.here.join("hall", "x".repeat(1_025))).rejects.toMatchObject({ code: "ACTOR_TOO_LARGE" });
    for (const n of range(99)) await ada.here.join(`room ${n}`);
    await expect(ada.here.join("hall")).rejects.toMatchObject({ code: "ACTOR_OVERLOADED" });
    await ada.here.join("lobby", "again");
  });
});

describe("the memory limit", () => {
  it("rejects starts and joins, and gets all of its memory back", async () => {
    const { cluster, world, of, lobby } = await startLobby();
    let bytes = 0;
    let why: string | null = null;
    const add = (more: number): void => void (bytes += more);
    limitLiveMemory(runtimeOf(world.node("c")).core, { add, addActorBytes: add, whyFull: () => why });
    await cluster.settle(lobby("c").members());
    await world.run(100);
    const before = bytes;
    const { here } = await cluster.settle(enter(of("c"), "cy"));
    expect(bytes).toBeGreaterThan(before + 8_192);
    why = "full";
    await expect(of("c").start("di", [])).rejects.toMatchObject({ code: "ACTOR_OVERLOADED" });
    await expect(here.join("hall")).rejects.toMatchObject({ code: "ACTOR_OVERLOADED" });
    await lobby("c").broadcast(say(1));
    await here.stop();
    await world.run(100);
    expect(bytes).toBe(before);
  });

  it("gives up messages to durable actors that do not fit", async () => {
    const logged: unknown[] = [];
    const meter = actorKind("meter", createMachine({}));
    const forward = sendToActor(meter, "m", { type: "reading" }, { create: { input: {} } });
    await using app = await testApp({ name: "grid", actors: [meter], logger: loggerInto(logged) });
    const here = await app.live
      .of(liveKind("device", createMachine({ on: { read: { actions: [forward, forward] } } })))
      .start("d");
    let bytes = 0;
    limitLiveMemory(runtimeOf(app.node).core, {
      add: (more) => void (bytes += more),
      addActorBytes: () => {},
      whyFull: () => (bytes > 0 ? "full" : null),
    });
    await here.send({ type: "read" });
    await app.pass(1);
    expect(logged).toMatchObject([{ event: "live.messageLost", err: { code: "ACTOR_OVERLOADED" } }]);
    expect(bytes).toBe(0);
  });
});
