/** How invocations end at a stop or a move, what they are told, and how many run at once. */
import { createRequire } from "node:module";
import { describe, expect, it } from "vitest";
import {
  type AnyActorLogic,
  type AnyActorRef,
  createMachine,
  fromCallback,
  fromPromise,
  type InspectionEvent,
  sendTo,
} from "xstate";
import { actorKind, type ActorKindOptions, actors, attemptOf } from "../../../src/actors.js";
import { machineAt, nodeOf } from "../../../src/index.js";
import { tasks } from "../../../src/services.js";
import { Cluster, range } from "./kit.js";

interface Run {
  readonly id: string;
  readonly signal: AbortSignal;
  resolve(output?: unknown): void;
  reject(error: unknown): void;
}

function machineOf(src: AnyActorLogic) {
  return createMachine({
    initial: "working",
    states: {
      working: { invoke: { src, onDone: "worked", onError: "failed" }, on: { cancel: "idle" } },
      worked: {},
      failed: {},
      idle: {},
    },
  });
}

function manual(idOf: (self: object) => string) {
  const runs: Run[] = [];
  const work = fromPromise(
    ({ self, signal }) => new Promise((resolve, reject) => runs.push({ id: idOf(self), signal, resolve, reject })),
  );
  return { runs, machine: machineOf(work) };
}

async function jobs(count: number, options: ActorKindOptions = {}) {
  const { runs, machine } = manual((self) => attemptOf(self).id);
  const kind = actorKind("job", machine, options as object);
  const cluster = new Cluster();
  const first = await cluster.host("a", [kind]);
  const handle = actors(cluster.root).of(kind);
  const ids = range(count).map((place) => `j${place}`);
  for (const id of ids) await cluster.settle(handle.create(id));
  const values = (): Promise<unknown[]> =>
    cluster.settle(Promise.all(ids.map(async (id) => (await handle.get(id))?.value)));
  return { runs, kind, cluster, first, handle, ids, values };
}

function reasonsOf(runs: readonly Run[]): readonly (string | undefined)[] {
  return runs.map(({ signal }) => (signal.aborted ? `${signal.reason.name} ${signal.reason.code}` : undefined));
}

/** Makes the node's stop last for a second, in which it waits for a handler. */
async function stopSlowly(cluster: Cluster, name: string): Promise<{ readonly stopped: Promise<void> }> {
  const node = cluster.world.node(name);
  void cluster.root.call(node.path, "slow", null).catch(() => {});
  await cluster.world.run(100);
  return { stopped: node.stop() };
}

function slowHandler(cluster: Cluster, ms = 1_000) {
  return { commands: { slow: () => new Promise<void>((resolve) => cluster.world.clock.setTimeout(resolve, ms)) } };
}

describe("an orderly stop", () => {
  it("is no result of an invocation that catches the errors of its node", async () => {
    const render = fromPromise(async ({ system }) => {
      const { result } = await tasks(nodeOf(system)).create({ type: "render" });
      return result.catch(() => "fallback");
    });
    const kind = actorKind("job", machineOf(render));
    const cluster = new Cluster();
    const first = await cluster.host("a", [kind]);
    await cluster.settle(actors(cluster.root).of(kind).create("j"));
    await cluster.world.run(1_000);
    await cluster.settle(first.stop());
    await cluster.host("b", [kind]);
    expect(await cluster.settle(actors(cluster.root).of(kind).get("j"))).toMatchObject({ value: "working" });
  });

  /** After the first quarter of a stop, the invocation calls its own node, and returns a fallback if that fails. */
  function withFallback(cluster: Cluster) {
    return machineOf(
      fromPromise(async ({ system }) => {
        const node = nodeOf(system);
        await new Promise<void>((resolve) => cluster.world.clock.setTimeout(resolve, 3_000));
        return node.call(node.path, "slow", null).catch(() => "fallback");
      }),
    );
  }

  it.for(["stop", "drain"] as const)("is no result of an invocation whose call the %s refuses", async (end) => {
    const cluster = new Cluster({ isHosting: false });
    const kind = actorKind("job", withFallback(cluster), { finishTimeoutMs: 0 });
    const node = cluster.node("a", slowHandler(cluster, 4_000));
    await cluster.settle(actors(node).host([kind], { state: cluster.state }));
    await cluster.settle(actors(node).of(kind).create("j"));
    void cluster.root.call(node.path, "slow", null).catch(() => {});
    await cluster.world.run(100);
    await cluster.settle(node[end]());
    const store = await cluster.state.open(kind.name);
    expect(await store.scan({ limit: 1 })).toMatchObject([{ states: ["working"] }]);
  });

  it("does not lead a machine node to onDone with a fallback", async () => {
    const cluster = new Cluster();
    const entered: string[] = [];
    const inspect = (event: InspectionEvent): void => {
      if (event.type === "@xstate.event") entered.push(event.event.type);
    };
    const options = { machine: withFallback(cluster), inspect, ...slowHandler(cluster, 4_000) };
    const node = cluster.node("a", options);
    await cluster.settle(node.until("SYNCHRONIZED"));
    await cluster.settle((await stopSlowly(cluster, "a")).stopped);
    expect(entered).toContain("xstate.promise.resolve");
    expect(entered.filter((type) => type.startsWith("xstate.done.actor.0"))).toEqual([]);
  });

  it("commits results while it waits for handlers, but no errors", async () => {
    const { runs, machine } = manual((self) => attemptOf(self).id);
    const kind = actorKind("job", machine, { finishTimeoutMs: 0 });
    const cluster = new Cluster();
    const node = cluster.node("a", slowHandler(cluster));
    await cluster.settle(actors(node).host([kind], { state: cluster.state }));
    const handle = actors(cluster.root).of(kind);
    for (const id of ["good", "bad"]) await cluster.settle(handle.create(id));
    const { stopped } = await stopSlowly(cluster, "a");
    runs[0]?.resolve();
    runs[1]?.reject(new Error("the node is stopping"));
    await cluster.settle(stopped);
    await cluster.host("b", [kind]);
    const views = await cluster.settle(Promise.all([handle.get("good"), handle.get("bad")]));
    expect(views).toMatchObject([{ value: "worked" }, { value: "working" }]);
    expect(runs.map(({ id }) => id)).toEqual(["good", "bad", "bad"]);
  });

  it("does not lead a machine node to onError", async () => {
    const { runs, machine } = manual(() => "");
    const cluster = new Cluster();
    const node = cluster.node("a", { machine, ...slowHandler(cluster) } as object);
    await cluster.settle(node.until("SYNCHRONIZED"));
    // A hook runs late in the stop, and may close what the invocation uses.
    node.onStop("database", () => expect(reasonsOf(runs)).toEqual(["AbortError ACTOR_MOVED"]));
    const { stopped } = await stopSlowly(cluster, "a");
    runs[0]?.reject(new Error("the node is stopping"));
    await cluster.settle(stopped);
    // After onError the promise would have ended without an abort.
    expect(reasonsOf(runs)).toEqual(["AbortError ACTOR_MOVED"]);
  });
});

describe("the reason of an abort", () => {
  it("tells an exit and a deletion from a stop", async () => {
    const { runs, cluster, first, handle } = await jobs(4);
    await cluster.settle(handle.send("j0", { type: "cancel" }));
    await cluster.settle(handle.delete("j1"));
    runs[2]?.resolve();
    await cluster.settle(first.stop());
    const exited = "AbortError STATE_EXITED";
    expect(reasonsOf(runs)).toEqual([exited, exited, undefined, "AbortError ACTOR_MOVED"]);
  });

  it("is STATE_EXITED for a cancel that is committed while the shard closes", async () => {
    const { runs, kind, cluster, first } = await jobs(1);
    const sent = actors(first).of(kind).send("j0", { type: "cancel" });
    await cluster.settle(Promise.all([sent, cluster.hosts.get("a")?.stop()]));
    expect(reasonsOf(runs)).toEqual(["AbortError STATE_EXITED"]);
  });

  it("is STATE_EXITED when a machine node leaves the state", async () => {
    const { runs, machine } = manual(() => "");
    const cluster = new Cluster();
    await cluster.settle(cluster.node("a", { machine } as object).until("SYNCHRONIZED"));
    await cluster.world.run(100);
    await cluster.settle(machineAt(cluster.root, "shop.a").send({ type: "cancel" }));
    expect(reasonsOf(runs)).toEqual(["AbortError STATE_EXITED"]);
  });
});

describe("promise logic", () => {
  const minified = createRequire(import.meta.url)("../../../node_modules/xstate/dist/xstate.umd.min.js") as {
    fromPromise: typeof fromPromise;
  };
  const logging: typeof fromPromise = (create) => {
    const logic = fromPromise(create);
    return { ...logic, transition: (...args) => logic.transition(...args) };
  };

  it.for([
    ["inside a wrapper", logging],
    ["of a minified copy of XState", minified.fromPromise],
  ] as const)("%s is told why it was aborted", async ([, from]) => {
    const codes: unknown[] = [];
    const work = from(
      ({ signal }) => new Promise(() => signal.addEventListener("abort", () => codes.push(signal.reason.code))),
    );
    const cluster = new Cluster();
    await cluster.settle(cluster.node("a", { machine: machineOf(work) } as object).until("SYNCHRONIZED"));
    await cluster.settle(machineAt(cluster.root, "shop.a").send({ type: "cancel" }));
    expect(codes).toEqual(["STATE_EXITED"]);
  });

  it("is not mistaken for custom logic that resembles it", async () => {
    const stream: AnyActorLogic = {
      ...fromPromise(() => new Promise(() => {})),
      start: (_, { self, system }) => {
        const { signal } = new AbortController();
        // oxlint-disable-next-line no-underscore-dangle -- custom logic has no other way to reach its parent
        (system as unknown as { _relay(...args: unknown[]): void })._relay(self, self._parent, {
          type: "cancel",
          signal,
        });
      },
    };
    const kind = actorKind("job", machineOf(stream));
    const cluster = new Cluster();
    const handle = actors(await cluster.host("a", [kind])).of(kind);
    await cluster.settle(handle.create("j"));
    await cluster.world.run(100);
    expect(await cluster.settle(handle.get("j"))).toMatchObject({ value: "idle" });
  });
});

describe("finishTimeoutMs", () => {
  it.each(["a stop of the node", "a stop of the host", "a new host"])(
    "lets promises finish by default at %s, while events are applied",
    async (cause) => {
      const { runs, kind, cluster, first, handle, ids, values } = await jobs(16);
      await cluster.host("b", [kind]);
      const stop = cause === "a stop of the node" ? () => first.stop() : () => cluster.hosts.get("a")?.stop();
      const stopped = cause === "a new host" ? undefined : stop();
      await cluster.world.run(500);
      await cluster.settle(Promise.all(ids.map((id) => handle.send(id, { type: "ignored" }))), 200);
      expect(reasonsOf(runs)).toEqual(ids.map(() => undefined));
      for (const run of runs) run.resolve();
      await cluster.settle(Promise.resolve(stopped), 1_000);
      await cluster.world.run(1_000);
      expect(await values()).toEqual(ids.map(() => "worked"));
      expect(runs).toHaveLength(16);
      expect(cluster.shares("b")).toEqual([cause === "a new host" ? 4 : 8]);
    },
  );

  it("lets promises finish at a drain, while events are applied, and aborts one that takes longer", async () => {
    const { runs, kind, cluster, first, handle, ids, values } = await jobs(16, { finishTimeoutMs: 3_000 });
    await cluster.host("b", [kind]);
    await cluster.world.run(500);
    const drained = first.drain();
    await cluster.world.run(500);
    expect(first.health).toMatchObject({ ready: false, why: "it drains" });
    await cluster.settle(Promise.all(ids.map((id) => handle.send(id, { type: "ignored" }))), 200);
    expect(reasonsOf(runs)).toEqual(ids.map(() => undefined));
    for (const run of runs.slice(1)) run.resolve();
    await cluster.settle(drained, 3_000);
    await cluster.world.run(1_000);
    expect(await values()).toEqual(ids.map((id) => (id === "j0" ? "working" : "worked")));
    expect(runs.map(({ id }) => id)).toEqual([...ids, "j0"]);
    expect(cluster.shares("b")).toEqual([8]);
  });

  it("does not delay the drain of the only host, whose promises go on", async () => {
    const { runs, cluster, first } = await jobs(1, { finishTimeoutMs: 3_000 });
    await cluster.settle(first.drain(), 500);
    await cluster.world.run(5_000);
    expect(reasonsOf(runs)).toEqual([undefined]);
  });

  it("aborts a promise that takes longer, and leaves new promises to the next host", async () => {
    const { runs, kind, cluster, first, handle } = await jobs(1, { finishTimeoutMs: 2_000 });
    const stopped = first.stop();
    await cluster.settle(handle.create("late"));
    await cluster.world.run(1_500);
    expect(reasonsOf(runs)).toEqual([undefined]);
    runs[0]?.signal.addEventListener("abort", () => runs[0]?.reject(new Error("aborted")));
    await cluster.settle(stopped, 1_500);
    await cluster.host("b", [kind]);
    await cluster.world.run(1_000);
    expect(reasonsOf(runs)).toEqual(["AbortError ACTOR_MOVED", undefined, undefined]);
  });
});

describe("promisesMax", () => {
  it("bounds the promises of all shards of a host, and starts the others in order", async () => {
    const { runs, cluster, handle, values } = await jobs(6, { promisesMax: 2 });
    expect(runs.map(({ id }) => id)).toEqual(["j0", "j1"]);
    await cluster.settle(handle.send("j2", { type: "cancel" }));
    for (let place = 0; place < 5; place++) {
      expect(runs).toHaveLength(Math.min(place + 2, 5));
      runs[place]?.resolve();
      await cluster.world.run(100);
    }
    expect(runs.map(({ id }) => id)).toEqual(["j0", "j1", "j3", "j4", "j5"]);
    expect(await values()).toEqual(["worked", "worked", "idle", "worked", "worked", "worked"]);
  });

  it("holds on the next host", async () => {
    const { runs, kind, cluster, first, ids, values } = await jobs(6, { promisesMax: 2 });
    await cluster.settle(first.stop());
    await cluster.host("b", [kind]);
    await cluster.world.run(1_000);
    expect(runs).toHaveLength(4);
    for (let place = 2; place < 8; place++) {
      runs[place]?.resolve();
      await cluster.world.run(100);
    }
    expect(await values()).toEqual(ids.map(() => "worked"));
  });

  it.each(["promisesMax", "interruptionsMax", "finishTimeoutMs"])("rejects a negative %s", (option) => {
    expect(() => actorKind("job", createMachine({}), { [option]: -1 })).toThrow(`${option} must be`);
  });
});

it("what an invocation emits reaches the listeners of its reference", async () => {
  const heard: string[] = [];
  const socket = fromCallback(({ emit, receive }) => receive(() => emit({ type: "message" })));
  const reader = fromCallback(({ system }) => {
    (system.get("socket") as AnyActorRef).on("*", ({ type }: { type: string }) => heard.push(type));
  });
  const machine = createMachine({
    invoke: [{ id: "socket", systemId: "socket", src: socket }, { src: reader }],
    on: { ask: { actions: sendTo("socket", { type: "ask" }) } },
  });
  const kind = actorKind("chat", machine);
  const cluster = new Cluster();
  const chats = actors(await cluster.host("a", [kind])).of(kind);
  await cluster.settle(chats.create("c"));
  await cluster.settle(chats.send("c", { type: "ask" }));
  expect(heard).toEqual(["message"]);
});
