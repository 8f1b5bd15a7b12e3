/** The same events give the same state, whether the actor stays in memory or is loaded again before each of them. */
import { describe, expect, it, vi } from "vitest";
import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyEventObject,
  type AnyStateMachine,
  assign,
  createMachine,
  enqueueActions,
  fromObservable,
  fromPromise,
  type MachineContext,
  sendTo,
  spawnChild,
  stopChild,
} from "xstate";
import { actorKind, type ActorKindOptions } from "../../../src/actors/kind/actor-kind.js";
import { fromRow } from "../../../src/actors/shard/steps/record.js";
import type { StoredActor } from "../../../src/actors/state/state.js";
import { decodePayload } from "../../../src/tree/protocol/payloads/payload.js";
import { Rig } from "./rig.js";

class Rows {
  readonly count = 7;
}

const machineOf = (config: object, actors: object = {}): AnyStateMachine =>
  createMachine(config as never, { actors } as never);
const look = (read: (context: MachineContext, self: AnyActorRef) => unknown) => ({
  actions: assign({ seen: ({ context, self }) => read(context, self) }),
});
const timed = createMachine({
  initial: "waiting",
  states: { waiting: { after: { 3_000: "over" } }, over: { type: "final" } },
});

describe.for([
  ["in memory", false],
  ["loaded before each event", true],
] as const)("an actor that is %s", ([, isMoved]) => {
  async function start(machine: AnyStateMachine, options: ActorKindOptions = {}) {
    const rig = new Rig();
    const kind = actorKind("subject", machine, options);
    let shard = await rig.host(kind);
    await rig.run(shard.create("a", undefined));
    const send = async (type: string, fields: object = {}) => {
      await rig.clock.advance(1);
      if (isMoved) {
        await rig.run(shard.close());
        shard = await rig.host(kind);
      }
      return await rig.run(shard.send("a", { type, ...fields }));
    };
    const stored = async () => fromRow((await (await rig.store(kind)).scan({ limit: 1 }))[0] as StoredActor).snapshot;
    return { rig, send, stored };
  }

  it.for([null, new Error("needs a marker")])("keeps undefined fields in their order, beside %s", async (other) => {
    const context = { list: [{ a: undefined, b: { c: undefined }, d: undefined, e: 1 }], other };
    const keys = look(({ list: [item] }) => Object.keys({ ...item, ...item.b }).join(""));
    const { send, stored } = await start(machineOf({ context, on: { look: keys } }));
    for (let round = 0; round < 3; round++) expect((await send("look")).context.seen).toBe("abdec");
    expect((await send("look")).context.list).toStrictEqual([{ b: {}, e: 1 }]);
    const [root] = decodePayload(await stored(), "the snapshot") as [{ context: { list: unknown } }];
    expect(root.context.list).toStrictEqual([{ b: {}, e: 1 }]);
  });

  it("counts undefined fields against the limit, because a load would fill those that were left out", async () => {
    const context = Object.fromEntries(Array.from({ length: 200 }, (_, place) => [`field${place}`, undefined]));
    const created = start(machineOf({ context }), { maxSnapshotBytes: 500 });
    await expect(created.then(({ send }) => send("any"))).rejects.toThrow("maxSnapshotBytes");
  });

  it("reads the last snapshot of a stopped child", async () => {
    const child = machineOf({
      context: ({ self }: { self: unknown }) => ({ n: 3, self }),
      initial: "busy",
      states: { busy: { tags: "slow" } },
    });
    const read = look(({ one, same }) => {
      const last = one.getSnapshot();
      return [last.status, last.context.n, last.matches("busy"), last.hasTag("slow"), one === same];
    });
    const entry = [
      assign({ one: ({ spawn }) => spawn("child" as never, { id: "kid" } as never) }),
      assign({ same: ({ context }) => context["one"] }),
    ];
    const { send } = await start(
      machineOf({ context: {}, entry, on: { stop: { actions: stopChild("kid") }, look: read } }, { child }),
    );
    await send("stop");
    for (let round = 0; round < 2; round++)
      expect((await send("look")).context.seen).toEqual(["stopped", 3, true, true, true]);
  });

  it("forgets the snapshot of a stopped child when it needs the room", async () => {
    const child = machineOf({ context: { text: "x".repeat(600) } });
    const on = {
      stop: { actions: [stopChild("kid"), assign({ text: "y".repeat(600) })] },
      look: look(({ kid }) => [kid.getSnapshot().status, "context" in kid.getSnapshot()]),
    };
    const entry = assign({ kid: ({ spawn }) => spawn("child" as never, { id: "kid" } as never) });
    const { send } = await start(machineOf({ context: {}, entry, on }, { child }), { maxSnapshotBytes: 1_000 });
    await send("stop");
    expect((await send("look")).context.seen).toEqual(["stopped", false]);
  });

  it.for<[string, AnyActorLogic]>([
    ["a copy", { ...(timed as AnyActorLogic) }],
    [
      "a delegate",
      {
        getInitialSnapshot: timed.getInitialSnapshot.bind(timed),
        transition: timed.transition.bind(timed),
        start: timed.start.bind(timed),
        getPersistedSnapshot: timed.getPersistedSnapshot.bind(timed),
        restoreSnapshot: timed.restoreSnapshot.bind(timed),
      },
    ],
  ])("fires the timer of a child machine inside %s", async ([, src]) => {
    const { rig, send } = await start(
      machineOf({ initial: "open", states: { open: { invoke: { src, onDone: "shut" } }, shut: {} } }),
    );
    await rig.clock.advance(2_000);
    expect((await send("any")).value).toBe("open");
    await rig.clock.advance(1_001);
    expect((await send("any")).value).toBe("shut");
  });

  it.for<[string, unknown, unknown]>([
    ["a class instance", new Rows(), null],
    ["too large", { count: 7, text: "x".repeat(300_000) }, null],
    ["large", { count: 7, text: "x".repeat(5_000) }, { count: 7, text: "x".repeat(5_000) }],
    ["small", { count: 7 }, { count: 7 }],
  ])("runs a promise once whose result is %s", async ([, result, kept]) => {
    const run = vi.fn<() => Promise<unknown>>(async () => result);
    const invoke = {
      id: "job",
      src: fromPromise(run),
      onDone: { actions: assign({ count: ({ event }) => event["output"].count }) },
    };
    const read = look((_, self) => self.getSnapshot().children.job.getSnapshot().output ?? null);
    const { send } = await start(machineOf({ context: {}, invoke, on: { look: read } }));
    expect((await send("look")).context).toEqual({ count: 7, seen: kept });
    expect(run).toHaveBeenCalledOnce();
  });

  it("takes a number from an observable's value that cannot be stored", async () => {
    const subscribe = (observer: unknown) => {
      (observer as { next(value: Rows): void }).next(new Rows());
      return { unsubscribe() {} };
    };
    const count = assign({ count: ({ context, event }) => event["snapshot"].context?.count ?? context["count"] });
    const invoke = { src: fromObservable(() => ({ subscribe })), onSnapshot: { actions: count } };
    const { send } = await start(machineOf({ context: { count: 0 }, invoke }));
    expect((await send("any")).context.count).toBe(7);
  });

  it("keeps the latest finished children, and those that the context refers to", async () => {
    using _ = vi.spyOn(console, "warn").mockImplementation(() => {});
    const on = {
      work: {
        actions: enqueueActions(({ event, enqueue }) =>
          enqueue.spawnChild("job", { id: (event as AnyEventObject)["id"] }),
        ),
      },
      late: { actions: sendTo("job-9", { type: "cancel" }) },
      look: look(({ first }, self) => [Object.keys(self.getSnapshot().children), first.getSnapshot().output.length]),
    };
    const entry = assign({ first: ({ spawn }) => spawn("job" as never, { id: "first" } as never) });
    const job = fromPromise(async () => "x".repeat(2_000));
    const { send, stored } = await start(machineOf({ context: {}, entry, on }, { job }), { finishedChildrenMax: 2 });
    for (let place = 0; place < 10; place++) await send("work", { id: `job-${place}` });
    await send("late");
    expect((await send("look")).context.seen).toEqual([["first", "job-8", "job-9"], 2_000]);
    expect((await stored()).length).toBeLessThan(2_500);
  });

  const work = {
    actions: enqueueActions(({ event, enqueue }) => enqueue.spawnChild("job", { id: (event as AnyEventObject)["id"] })),
  };

  const outputs = look((_, self) =>
    Object.values<AnyActorRef>(self.getSnapshot().children).map((child) => child.getSnapshot().output?.length ?? 0),
  );

  it("reads the results of all children that it has spawned together, and prunes them at the next spawn", async () => {
    const entry = Array.from({ length: 130 }, (_, place) => spawnChild("job", { id: `job-${place}` }));
    const job = createMachine({ type: "final", output: "x" });
    const spawnAll = { actions: entry };
    const { send } = await start(machineOf({ context: {}, on: { spawnAll, work, look: outputs } }, { job }));
    await send("spawnAll");
    expect((await send("look")).context.seen).toEqual(entry.map(() => 1));
    await send("work", { id: "next" });
    expect((await send("look")).context.seen).toHaveLength(129);
  });

  it("prunes finished children when the snapshot needs the room", async () => {
    const job = fromPromise(async () => "x".repeat(200));
    const machine = machineOf({ context: {}, on: { work, look: outputs } }, { job });
    const { send } = await start(machine, { maxSnapshotBytes: 2_000 });
    for (let place = 0; place < 4; place++) await send("work", { id: `job-${place}` });
    expect((await send("look")).context.seen).toEqual([200, 200, 200, 200]);
    for (let place = 4; place < 8; place++) await send("work", { id: `job-${place}` });
    const { seen } = (await send("look")).context;
    expect([seen.length, seen[0]]).toEqual([8, 0]);
  });

  it.for(["the top machine", "a child"])("ignores what %s sends to a pruned child", async (sender) => {
    using _ = vi.spyOn(console, "warn").mockImplementation(() => {});
    const acted = vi.fn<() => void>();
    const cancel = [sendTo("job-0", { type: "cancel" }), sendTo("job-1", { type: "cancel" }, { delay: 5 })];
    const on = {
      work,
      cancel: { actions: [acted, ...cancel] },
      replace: { actions: [acted, spawnChild("idle", { id: "idle", systemId: "idle" }), ...cancel] },
    };
    const boss = machineOf({ on }, { job: fromPromise(async () => 1), idle: createMachine({}) });
    const forward = { actions: sendTo("boss", ({ event }) => event) };
    const invoke = { id: "boss", src: boss, onError: {} };
    const parent = machineOf({ invoke, on: { work: forward, cancel: forward, replace: forward } });
    const { send, stored } = await start(sender === "a child" ? parent : boss, { finishedChildrenMax: 0 });
    for (const id of ["job-0", "job-1"]) await send("work", { id });
    for (const type of ["cancel", "replace", "cancel"]) await send(type);
    expect(acted).toHaveBeenCalledTimes(3);
    expect(JSON.stringify(decodePayload(await stored(), "the snapshot"))).not.toContain("job-");
  });

  it.for(["setup", "the top machine", "the kind"])("spawns logic by value that is listed in %s", async (place) => {
    const middle = machineOf(
      {
        entry: spawnChild(timed, { id: "kid" }),
        initial: "a",
        states: { a: { on: { "xstate.done.actor.kid": "b" } }, b: { type: "final" } },
      },
      place === "setup" ? { timed } : {},
    );
    const states = { open: { invoke: { src: middle, onDone: "shut" } }, shut: {} };
    const machine = machineOf({ initial: "open", states }, place === "the top machine" ? { timed } : {});
    const { rig, send } = await start(machine, place === "the kind" ? { actors: { timed } } : {});
    expect((await send("any")).value).toBe("open");
    await rig.clock.advance(3_000);
    expect((await send("any")).value).toBe("shut");
  });
});

it("says how to list logic that is spawned by value, and pauses an actor whose logic is no longer listed", async () => {
  const rig = new Rig();
  const machine = machineOf({ entry: spawnChild(timed, { id: "kid" }) });
  await rig.run((await rig.host(actorKind("subject", machine, { actors: { timed } }))).create("a", undefined));
  const shard = await rig.host(actorKind("subject", machine));
  await expect(rig.run(shard.create("b", undefined))).rejects.toThrow("setup({ actors: { name: logic } })");
  await expect(rig.run(shard.send("a", { type: "any" }))).rejects.toThrow("the child kid runs timed");
  expect(() => actorKind("subject", machine, { actors: { timed: {} as never } })).toThrow("actors.timed");
});
