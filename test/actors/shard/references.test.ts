/** References that invocations and actions hold show only committed steps, and outlive the steps that fail. */
import { expect, it, onTestFinished, vi } from "vitest";
import { type AnyActorRef, assign, createMachine, emit, fromCallback, sendTo, spawnChild, stopChild } from "xstate";
import { actorKind, type ActorKindOptions } from "../../../src/actors/kind/actor-kind.js";
import { Handle } from "../../../src/actors/statechart/handle.js";
import { Rig } from "./rig.js";

const counter = createMachine({
  context: { n: 0 },
  initial: "open",
  states: {
    open: {
      on: { add: { actions: [assign({ n: ({ context }) => context.n + 1 }), emit({ type: "added" })] }, end: "shut" },
    },
    shut: { type: "final" },
  },
});

/** Each event with `spoil` takes its whole step, and then fails because its context cannot be stored. */
async function start(options: ActorKindOptions = {}) {
  const held = {} as { self: AnyActorRef; parent: AnyActorRef; system: AnyActorRef["system"] };
  const spoil = assign({ junk: ({ event }) => (event["spoil"] === true ? new Map() : null) });
  const spawnCounter = spawnChild("counter", { id: "counter", systemId: "counter" });
  const holder = fromCallback<{ type: string }, AnyActorRef>(({ self, input, system }) => {
    Object.assign(held, { self, parent: input, system });
  });
  const machine = createMachine(
    {
      context: { list: [], kept: null },
      entry: spawnCounter,
      invoke: { id: "holder", src: "holder", input: ({ self }: { self: AnyActorRef }) => self },
      on: {
        add: { actions: [sendTo("counter", { type: "add" }), spoil] },
        end: { actions: [sendTo("counter", { type: "end" }), spoil] },
        replace: { actions: [stopChild("counter"), spawnCounter, spoil] },
        push: { actions: [assign(({ context }) => (context["list"].push(1), {})), spoil] },
        keep: { actions: assign({ kept: ({ event }) => event["ref"] }) },
        addToKept: { actions: [sendTo(({ context }) => context["kept"], { type: "add" }), spoil] },
      },
    } as never,
    { actors: { counter, holder } },
  );
  const rig = new Rig();
  const shard = await rig.host(actorKind("holding", machine, options));
  await rig.run(shard.create("a", undefined));
  const send = (type: string, key?: string) => rig.run(shard.send("a", { type }, key));
  const fail = (type: string) =>
    expect(rig.run(shard.send("a", { type, spoil: true }))).rejects.toMatchObject({ code: "ACTOR_NOT_STORABLE" });
  const child = held.system.get("counter") as AnyActorRef;
  return { rig, shard, held, child, send, fail };
}

it("keeps subscriptions and listeners, and tells them nothing of a failed step", async () => {
  const { child, send, fail } = await start();
  const seen: unknown[] = [];
  child.subscribe({ next: ({ context }) => seen.push(context.n), complete: () => seen.push("complete") });
  child.on("added", ({ type }) => seen.push(type));
  for (const type of ["add", "end", "replace"]) await fail(type);
  expect([seen, child.getSnapshot().status, child.getSnapshot().context]).toEqual([[], "active", { n: 0 }]);
  await send("add");
  await send("end");
  expect(seen).toEqual(["added", 1, 1, "complete"]);
});

it("shows no step before its commit", async () => {
  const { rig, shard, held, child } = await start();
  const release = rig.hold();
  const answers = Promise.all(["add", "replace"].map((type) => shard.send("a", { type })));
  await rig.clock.advance(1);
  expect(held.system.get("counter")).toBe(child);
  expect(child.getSnapshot()).toMatchObject({ status: "active", context: { n: 0 } });
  release();
  await rig.run(answers);
  expect(child.getSnapshot()).toMatchObject({ status: "stopped", context: { n: 1 } });
});

it("notifies a first observer that subscribes between a step and its commit", async () => {
  const { rig, shard, child } = await start();
  const release = rig.hold();
  const answers = Promise.all(["add", "add"].map((type) => shard.send("a", { type })));
  await rig.clock.advance(1);
  const seen: unknown[] = [];
  child.subscribe(({ context }) => seen.push(context.n));
  release();
  await rig.run(answers);
  expect(seen).toEqual([1, 2]);
});

it("notifies a first observer of the step in whose action it subscribes", async () => {
  const { child, send } = await start();
  const seen: unknown[] = [];
  child.on("added", () => child.subscribe(({ context }) => seen.push(context.n)));
  await send("add");
  expect(seen).toEqual([1]);
});

it("sends no notification while a reference has no observer", async () => {
  const { child, send } = await start();
  const next = vi.spyOn(Handle.prototype, "next");
  onTestFinished(() => next.mockRestore());
  await send("add");
  const subscription = child.subscribe(() => {});
  await send("add");
  subscription.unsubscribe();
  await send("add");
  expect(next.mock.calls).toMatchObject([[{ context: { n: 2 } }]]);
});

it("follows the steps around a failed one in the same commit, and ignores a duplicate", async () => {
  const { rig, shard, child, send } = await start();
  const seen: unknown[] = [];
  child.subscribe(({ context }) => seen.push(context.n));
  await send("add", "key");
  await send("add", "key");
  await rig.run(Promise.allSettled([false, true, false].map((spoil) => shard.send("a", { type: "add", spoil }))));
  expect(seen).toEqual([1, 2, 3]);
});

it("undoes a change that a failed step made in place", async () => {
  const { held, fail } = await start();
  await fail("push");
  expect(held.parent.getSnapshot().context.list).toEqual([]);
});

it("does not take a child for the one that had its id before", async () => {
  const { rig, held, child, send, fail } = await start();
  await send("replace");
  await fail("add");
  child.send({ type: "add" });
  await rig.clock.advance(1);
  expect([child.getSnapshot().status, held.system.get("counter").getSnapshot().context.n]).toEqual(["stopped", 0]);
});

it("makes a reference from before a failed step a part of later steps", async () => {
  const { rig, held, child, send, fail } = await start();
  await fail("add");
  held.parent.send({ type: "keep", ref: child });
  await rig.clock.advance(1);
  await fail("addToKept");
  await send("addToKept");
  await rig.clock.advance(1);
  expect(child.getSnapshot().context.n).toBe(1);
});

it("stores the self of an invocation as a reference to that child", async () => {
  const { rig, shard, held, fail } = await start();
  await fail("add");
  held.parent.send({ type: "keep", ref: held.self });
  await rig.clock.advance(1);
  expect((await rig.run(shard.get("a")))?.context.kept).toEqual({ id: "holder" });
});

it("shows index the step that it is called for", async () => {
  const seen: number[] = [];
  const index: ActorKindOptions["index"] = ({ context }) => (
    context.kept && seen.push(context.kept.getSnapshot().context.n),
    {}
  );
  const { rig, held, child, send } = await start({ index });
  held.parent.send({ type: "keep", ref: child });
  await rig.clock.advance(1);
  await send("add");
  expect(seen.filter((n) => typeof n === "number")).toEqual([0, 1]);
});

it("finds the top machine by its systemId, also after a failed step", async () => {
  const { held, fail } = await start({ systemId: "top" });
  await fail("push");
  expect(held.system.get("top").id).toBe("a");
  expect(() => actorKind("bad", counter, { systemId: "" })).toThrow("systemId");
});
