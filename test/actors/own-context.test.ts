/** Each machine starts from its own copy of a literal `context`, however it is run. */
import { describe, expect, it } from "vitest";
import {
  type AnyActorLogic,
  type AnyStateMachine,
  assign,
  enqueueActions,
  forwardTo,
  fromTransition,
  spawnChild,
} from "xstate";
import { createNode, machineAt } from "../../src/index.js";
import { type Here, replayCrash, testActor, testNode } from "../../src/testing/index.js";
import { actorKind } from "../../src/app.js";
import { ignoreStalls } from "../support/stall-free-clock.js";
import { crashOfChild } from "../testing/crashes/crashed.js";
import { stage } from "../machine-nodes/stage.js";
import { KINDS, machineOf, runAs } from "./three-kinds.js";

ignoreStalls();

/** Its `add` changes the context in place, and notes in `seen` what the cart then holds. */
function cart() {
  const literal = { count: 0, basket: { items: [] as string[] } };
  const seen: string[] = [];
  const add = assign(({ context, event }) => {
    context["count"]++;
    context["basket"].items.push(event["sku"]);
    seen.push(`${context["count"]} ${context["basket"].items.join()}`);
    return {};
  });
  const crash = (): never => {
    throw new Error("told to crash");
  };
  const machine = machineOf({
    context: literal,
    on: { add: { actions: add }, crash: { actions: crash } },
  });
  return { literal, seen, machine };
}

function parentOf(child: AnyActorLogic, how: "invoke" | "spawn"): AnyStateMachine {
  const start =
    how === "invoke" ? { invoke: { id: "child", src: "child" } } : { entry: spawnChild("child", { id: "child" }) };
  return machineOf(
    {
      ...start,
      on: { add: { actions: forwardTo("child") } },
    },
    { child },
  );
}

const SHAPES: Record<string, (machine: AnyStateMachine) => AnyStateMachine> = {
  "the top machine": (machine) => machine,
  "a machine from provide": (machine) => machine.provide({}),
  "a frozen machine": (machine) => Object.freeze(machine),
  "an invoked machine": (machine) => parentOf(machine, "invoke"),
  "a spawned machine of an invoked one": (machine) => parentOf(parentOf(machine, "spawn"), "invoke"),
  "a spread machine": (machine) => parentOf({ ...(machine as AnyActorLogic) }, "invoke"),
  "a machine that its wrapper hides": (machine) =>
    parentOf({ ...(machine as AnyActorLogic), root: undefined } as AnyActorLogic, "invoke"),
};

describe.each(KINDS)("as a %s machine", (kind) => {
  it.each(Object.entries(SHAPES))("%s has its own context", async (_, shape) => {
    const { literal, seen, machine } = cart();
    await using running = await runAs(kind, shape(machine), ["ann", "bob"]);
    await running.send("ann", { type: "add", sku: "ring" });
    await running.send("bob", { type: "add", sku: "book" });
    expect(seen).toEqual(["1 ring", "1 book"]);
    expect(literal).toEqual(cart().literal);
  });

  it.each<[string, (literal: object) => unknown]>([
    ["an empty constant", () => assign({ basket: { items: [] } })],
    ["the literal", (literal) => assign(literal as never)],
    ["a function that returns the literal", (literal) => assign(() => literal as never)],
    ["an enqueued assign", (literal) => enqueueActions(({ enqueue }) => enqueue.assign(literal as never))],
  ])("a reset with %s shares nothing", async (_, resetTo) => {
    const { literal, seen, machine } = cart();
    const add = { actions: [resetTo(literal), (machine.config.on as never)["add"]["actions"]] };
    await using running = await runAs(kind, machineOf({ context: literal, on: { add } }), ["ann", "bob"]);
    await running.send("ann", { type: "add", sku: "ring" });
    await running.send("bob", { type: "add", sku: "book" });
    expect(seen).toEqual(["1 ring", "1 book"]);
    expect(literal).toEqual(cart().literal);
  });

  it.skipIf(kind === "durable")("the match of a regular expression keeps its groups", async () => {
    const seen: unknown[] = [];
    const read = assign(({ context }) => (seen.push(context["match"].groups.verb), {}));
    const machine = machineOf({ context: { match: /(?<verb>\w+)/.exec("open") }, on: { add: { actions: read } } });
    await using running = await runAs(kind, machine, ["ann"]);
    await running.send("ann", { type: "add" });
    expect(seen).toEqual(["open"]);
  });

  it("an assigned member of an enum stays the same object", async () => {
    const express = { name: "express", days: 1 };
    const seen: boolean[] = [];
    const compare = assign(({ context }) => (seen.push(context["mode"] === express), {}));
    const machine = machineOf({
      context: { items: [] },
      on: { add: { actions: [assign({ mode: express }), compare] } },
    });
    await using running = await runAs(kind, machine, ["ann"]);
    await running.send("ann", { type: "add" });
    expect(seen).toEqual([true]);
  });

  it("a machine that spawns itself in its first step gives the child the original", async () => {
    const seen: number[] = [];
    const mark = assign(({ context }) => (seen.push(context["marks"].push("x")), {}));
    const spawnsSelf = { guard: () => seen.length === 1, actions: spawnChild("self", { id: "inner" }), target: "idle" };
    const states = { first: { always: [spawnsSelf, { target: "idle" }] }, idle: {} };
    const machine = machineOf({
      context: { marks: [] },
      entry: mark,
      initial: "first",
      states,
    });
    machine.implementations.actors["self"] = machine;
    await using running = await runAs(kind, machine, ["ann"]);
    await running.send("ann", { type: "unused" });
    expect(seen).toEqual([1, 1]);
  });
});

it("starts a restarted machine from the original", async () => {
  const { seen, machine } = cart();
  const { add, settled, world } = stage();
  const shop = add("shop", { children: [{ id: "ann", machine }] });
  await settled(shop.start());
  const ann = machineAt(shop, "shop.ann");
  await settled(ann.send({ type: "add", sku: "ring" }));
  await settled(ann.send({ type: "crash" }).catch(() => {}));
  await world.run(5_000);
  await settled(ann.send({ type: "add", sku: "book" }));
  expect(seen).toEqual(["1 ring", "1 book"]);
});

/** Its one step changes the context in place. */
function oneShot() {
  const literal = { items: [] as string[] };
  const sizes = new Set<number>();
  const entry = assign(({ context }) => (sizes.add(context["items"].push("x")), {}));
  const states = { a: { on: { left: "b", right: "c" } }, b: {}, c: {} };
  const machine = machineOf({ context: literal, entry, initial: "a", states });
  return { literal, sizes, machine };
}

it("starts each path of testNode and its model from the original", async () => {
  const { literal, sizes, machine } = oneShot();
  const create = (here: Here) => createNode({ path: "shop", machine, children: [{ id: "ann", machine }], ...here });
  await testNode(create, { subtree: true, races: true, outside: {}, maxSteps: 50 });
  expect([...sizes]).toEqual([1]);
  expect(literal.items).toEqual([]);
});

it("starts each path of testActor from the original, also in a child", async () => {
  const { literal, sizes, machine } = oneShot();
  await testActor(actorKind("top", machine));
  await testActor(actorKind("parent", parentOf(machine, "invoke")), { events: [] });
  expect([...sizes]).toEqual([1]);
  expect(literal.items).toEqual([]);
});

it("starts a replayed machine and its children from the original", async () => {
  const { literal, machine: child } = oneShot();
  const own = { items: [] as string[] };
  const fail = assign(({ context }) => {
    context["items"].push("x");
    throw new Error("no price");
  });
  const entry = [spawnChild(child, { id: "child" }), fail];
  const machine = machineOf({ context: own, entry });
  await expect(replayCrash(machine, await crashOfChild(machine, []))).rejects.toThrow("no price");
  expect([own.items, literal.items]).toEqual([[], []]);
});

describe.each(KINDS)("a reducer in a %s machine", (kind) => {
  /** Returns what the list holds after each of two actors has added its id. */
  async function listsOf(first: { items: string[] } | (() => { items: string[] })): Promise<string[]> {
    const seen: string[] = [];
    const list = fromTransition((state, event) => {
      if (event.type !== "add") return state;
      state.items.push(Reflect.get(event, "sku"));
      seen.push(state.items.join());
      return state;
    }, first);
    const machine = machineOf(
      { invoke: { id: "list", src: "list" }, on: { add: { actions: forwardTo("list") } } },
      { list },
    );
    await using running = await runAs(kind, machine, ["a", "b"]);
    for (const id of ["a", "b"]) await running.send(id, { type: "add", sku: id });
    return seen;
  }

  it("has its own copy of a literal state", async () => {
    expect(await listsOf({ items: [] })).toEqual(["a", "b"]);
  });

  it.skipIf(kind === "durable")("shares what a function hands over", async () => {
    const items: string[] = [];
    expect(await listsOf(() => ({ items }))).toEqual(["a", "a,b"]);
  });
});
