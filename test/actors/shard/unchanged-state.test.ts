/** Events that change only the context reuse the encoding of the previous step. The stored bytes must not show that. */
import { expect, it } from "vitest";
import { assign, createMachine, raise } from "xstate";
import { actorKind } from "../../../src/actors/kind/actor-kind.js";
import { DurableActor } from "../../../src/actors/statechart/durable-actor.js";
import { decodeSnapshot } from "../../../src/actors/statechart/snapshot-codec.js";
import { Rig } from "./rig.js";

const machine = createMachine({
  context: { note: null as unknown },
  type: "parallel",
  on: {
    note: { actions: assign({ note: ({ event }) => event["note"] as unknown }) },
    remind: { actions: raise({ type: "reminder" }, { delay: 500 }) },
  },
  states: {
    door: { initial: "shut", states: { shut: { on: { open: "open" } }, open: { after: { 100: "shut" } } } },
    lamp: { initial: "off", states: { off: { on: { light: "on" } }, on: {} } },
  },
});

const newActor = (): DurableActor => new DurableActor({ machine, id: "a", name: "a", maxMicrosteps: 100, send() {} });
const note = (value: unknown) => ({ type: "note", note: value });
const nested = (depth: number): unknown => (depth === 0 ? 0 : [nested(depth - 1)]);

it("stores the same bytes as an actor that is restored before each step", () => {
  const awake = newActor();
  let { bytes } = awake.create(undefined, 0);
  const notes = [1, "two", new Date(3), new Error("four"), { five: 5n }, undefined, "x".repeat(10_000)].map(note);
  for (const event of ["light", "open", "remind"].flatMap((type) => [...notes, { type }]).concat(notes)) {
    const restored = newActor();
    restored.restore(decodeSnapshot(bytes));
    ({ bytes } = awake.step({ type: "event", event }, 0));
    expect(bytes).toEqual(restored.step({ type: "event", event }, 0).bytes);
  }
});

it("lists the active states of each region, also for actors that share their last state", () => {
  const statesAfter = (type: string) => {
    const actor = newActor();
    actor.create(undefined, 0);
    return actor.step({ type: "event", event: { type } }, 0).states;
  };
  expect(["ignored", "open"].map(statesAfter)).toEqual([
    ["door", "door.shut", "lamp", "lamp.off"],
    ["door", "door.open", "lamp", "lamp.off"],
  ]);
});

it("never stores a context that is nested too deeply to be read", () => {
  const outcomes = new Set<string>();
  for (let depth = 50; depth < 140; depth++) {
    const actor = newActor();
    actor.create(undefined, 0);
    actor.step({ type: "event", event: note(0) }, 0);
    try {
      decodeSnapshot(actor.step({ type: "event", event: note(nested(depth)) }, 0).bytes);
      outcomes.add("stored");
    } catch (error) {
      expect(error).toMatchObject({ problem: "notStorable" });
      outcomes.add("rejected");
    }
  }
  expect([...outcomes]).toEqual(["stored", "rejected"]);
});

it("answers an event with a copy of what a later read returns", async () => {
  const rig = new Rig();
  const shard = await rig.host(actorKind("room", machine));
  await rig.run(shard.create("a", undefined));
  for (const value of [{ list: [-0, { gone: undefined }] }, { at: new Date(1) }, { text: "x".repeat(10_000) }]) {
    const { isDuplicate: _, isHandled: __, ...answer } = await rig.run(shard.send("a", note(value)));
    const stored = await rig.run(shard.get("a"));
    expect(answer).toStrictEqual(stored);
    Object.assign(answer.context.note, { changed: true });
    Object.assign(answer.value, { door: "gone" });
    expect(await rig.run(shard.send("a", { type: "ignored" }))).toMatchObject({ value: { door: "shut" } });
    expect((await rig.run(shard.get("a")))?.context).toStrictEqual(stored?.context);
  }
  shard.abort("the test is over");
});

it.for([0, 1, 3, 20])("lists the last %i events, also after a move", async (recentEvents) => {
  const rig = new Rig();
  const kind = actorKind("room", machine, { recentEvents });
  const types = Array.from({ length: 25 }, (_, n) => `event-${n}`);
  const first = await rig.host(actorKind("room", machine, { recentEvents: 30 }));
  await rig.run(first.create("a", undefined));
  for (const type of types.slice(0, -2)) await rig.run(first.send("a", { type }));
  await rig.run(first.close());
  const second = await rig.host(kind);
  for (const type of types.slice(-2)) await rig.run(second.send("a", { type }));
  const explanation = await rig.run(second.explain("a"));
  expect(explanation.recentEvents.map(({ type }) => type)).toEqual(types.slice(types.length - recentEvents));
  second.abort("the test is over");
});
