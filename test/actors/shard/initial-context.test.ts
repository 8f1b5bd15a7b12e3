/** A new actor gets its own copy of a literal context, so that a change in place never reaches another actor. */
import { expect, it } from "vitest";
import { type AnyStateMachine, assign, createMachine, sendTo, spawnChild } from "xstate";
import { actorKind } from "../../../src/actors/kind/actor-kind.js";
import { Rig } from "./rig.js";

const push = assign(({ context, event }) => {
  context["order"].items.push(event["item"] ?? "on entry");
  return {};
});
const literal = () => ({ order: { items: [] } });

async function host(machine: AnyStateMachine) {
  const rig = new Rig();
  const shard = await rig.host(actorKind("cart", machine));
  return {
    create: async (id: string, input?: unknown) => (await rig.run(shard.create(id, input))).context,
    add: async (id: string, item: string) => (await rig.run(shard.send(id, { type: "add", item }))).context,
  };
}

it("keeps what an entry action or an event changes in place out of the next actor", async () => {
  const context = literal();
  const machine: AnyStateMachine = createMachine({ context, entry: push, on: { add: { actions: push } } } as never);
  const { create, add } = await host(machine);
  await create("ada");
  await add("ada", "for Ada");
  expect(await create("bob")).toEqual({ order: { items: ["on entry"] } });
  expect(machine.config.context).toBe(context);
  expect(context).toEqual(literal());
});

const children = {
  invoked: (child: AnyStateMachine) => ({ invoke: { id: "child", src: child } }),
  spawned: () => ({ entry: spawnChild("child", { id: "child" }) }),
  wrapped: () => ({ entry: spawnChild("wrapped", { id: "child" }) }),
};

it.each(Object.entries(children))("copies the context of a child machine that is %s", async (_, configOf) => {
  const context = literal();
  const child: AnyStateMachine = createMachine({ context, on: { add: { actions: push } } } as never);
  const wrapped = Object.create(child) as AnyStateMachine;
  const on = { add: { actions: sendTo("child", ({ event }) => event) } };
  const { create, add } = await host(
    createMachine({ ...configOf(child), on } as never, { actors: { child, wrapped } }),
  );
  await create("ada");
  await add("ada", "for Ada");
  expect(context).toEqual(literal());
});

it("gives each of two children of one machine its own context, also if one spawns the other", async () => {
  const seen: number[] = [];
  const node: AnyStateMachine = createMachine({
    context: literal(),
    entry: [
      push,
      assign(({ context, event, spawn }) => {
        seen.push(context["order"].items.length);
        return event["input"] === "outer" ? { inner: spawn("node") } : {};
      }),
    ],
  } as never);
  Object.assign(node.implementations.actors, { node });
  await (await host(node)).create("ada", "outer");
  expect(seen).toEqual([1, 1]);
});

it("copies neither the input nor what a context function returns", async () => {
  const returned = { plans: ["basic"] };
  const seen: unknown[] = [];
  const entry = assign(({ context }) => {
    seen.push(context["returned"]);
    return {};
  });
  await (await host(createMachine({ context: () => ({ returned }), entry }))).create("ada");
  expect(seen[0]).toBe(returned);
});

it("keeps dates and bytes apart too", async () => {
  const context = { due: new Date(0), flags: new Uint8Array(1) };
  const change = assign(({ context: own }) => {
    own["due"].setTime(1);
    own["flags"][0] = 1;
    return {};
  });
  const { create, add } = await host(createMachine({ context, on: { add: { actions: change } } }));
  await create("ada");
  expect(await add("ada", "")).toEqual({ due: new Date(1), flags: new Uint8Array([1]) });
  expect(await create("bob")).toEqual({ due: new Date(0), flags: new Uint8Array(1) });
});
