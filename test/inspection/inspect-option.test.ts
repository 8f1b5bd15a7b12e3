/** What the option `inspect` shows, as Stately's own converter reads it. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { createInspector } from "@statelyai/inspect";
import { expect, test, vi } from "vitest";
import { type AnyActorRef, createMachine, type InspectionEvent, sendTo } from "xstate";
import { machineAt } from "../../src/index.js";
import { SEQUENCE } from "../../src/tree/protocol/sequence.js";
import { World } from "../tree/node/kit.js";

function stately() {
  const names = new Map<string | undefined, string>();
  const actors: string[] = [];
  const arrows: string[] = [];
  const { inspect } = createInspector({
    send: (event) => {
      if (event.type === "@xstate.actor") {
        names.set(event.sessionId, event.name);
        actors.push(
          event.parentId === undefined ? event.name : `${event.name} in ${event.parentId.replace("node:", "")}`,
        );
      } else if (event.type === "@xstate.event" && event.event.type.startsWith("COORD_")) {
        arrows.push(`${names.get(event.sourceId)} > ${names.get(event.sessionId)}: ${event.event.type}`);
      }
    },
  });
  return { inspect, actors, arrows };
}

const commands = { echo: (input: unknown) => input };
const CALL = ["shop > shop.a: COORD_COMMAND echo", "shop.a > shop: COORD_COMPLETE echo"];

test.for(["both", "parent", "child"])("shows a tree and each message once, with inspect at %s", async (where) => {
  const world = new World();
  const { inspect, actors, arrows } = stately();
  const shop = world.node({ path: "shop", children: [{ id: "a" }], ...(where !== "child" && { inspect }) });
  const a = world.node({ path: "shop.a", commands, ...(where !== "parent" && { inspect }) });
  await world.up(shop, a);
  // A recording for the dashboard runs beside the option, and ends before it.
  await world.settle(shop.call("shop.a", SEQUENCE, { recording: "", after: 0, heartbeats: false }));
  await world.settle(shop.command("a", "echo", 1));
  await world.run(40_000);
  await world.settle(shop.command("a", "echo", 2));
  await vi.waitFor(() => expect(arrows.slice(-4)).toEqual([...CALL, ...CALL]));
  // A child learns only from the handshake that it must register its parent.
  expect(actors).toEqual(where === "child" ? ["shop.a in shop", "shop"] : ["shop", "shop.a in shop"]);
  expect(arrows).toEqual(expect.arrayContaining(["shop > shop.a: COORD_INIT", "shop.a > shop: COORD_READY"]));
});

test("registers each node once when a child is created before its parent", async () => {
  const world = new World();
  const { inspect, actors } = stately();
  await world.up(world.node({ path: "shop.a", inspect }), world.node({ path: "shop", inspect }));
  await vi.waitFor(() => expect(actors).toEqual(["shop.a in shop", "shop"]));
});

test("shows the ancestors of the only inspected node, and its announcement", async () => {
  const world = new World();
  const { inspect, actors, arrows } = stately();
  await world.up(world.node({ path: "shop" }), world.node({ path: "shop.a" }));
  await world.up(world.node({ path: "shop.a.b", inspect }));
  await vi.waitFor(() => expect(arrows[0]).toBe("shop.a.b > shop.a: COORD_READY"));
  expect(actors).toEqual(["shop.a.b in shop.a", "shop", "shop.a in shop"]);
});

test("shows a machine below its node", async () => {
  const world = new World();
  const { inspect, actors } = stately();
  const children = [{ id: "a", machine: createMachine({ id: "pump" }) }];
  await world.up(world.node({ path: "shop", inspect, children }));
  await vi.waitFor(() => expect(actors).toEqual(["shop", "shop.a in shop", "pump in shop.a"]));
});

function fail(): never {
  throw new Error("snapped");
}

test.for([
  ["an action", { on: { knot: { actions: fail } } }, ["error knot"]],
  ["a guard", { on: { knot: { guard: fail } } }, ["error knot"]],
  ["an async action", { on: { knot: { actions: () => Promise.resolve().then(fail) } } }, ["error xstate.error.action"]],
  [
    "a deferred effect",
    { on: { knot: { actions: sendTo(() => ({ _send: fail }) as never, { type: "x" } as never) } } },
    ["error knot"],
  ],
  [
    "an invoked machine",
    {
      invoke: { id: "bit", src: createMachine({ on: { turn: { actions: fail } } }) },
      on: { knot: { actions: sendTo("bit", { type: "turn" }) } },
    },
    ["error xstate.error.actor.bit", "error turn"],
  ],
] as const)("shows a crash in %s, and gives no session id to two actors", async ([, config, crashed]) => {
  const world = new World();
  const owners = new Map<string, Set<object>>();
  const shown = new Map<string, string>();
  const inspect = (event: InspectionEvent): void => {
    const { sessionId } = event.actorRef;
    owners.set(sessionId, (owners.get(sessionId) ?? new Set()).add(event.actorRef));
    if (event.type !== "@xstate.snapshot" || !sessionId.includes("/")) return;
    shown.set(sessionId, `${event.snapshot.status} ${event.event.type}`);
  };
  const children = [{ id: "a", machine: createMachine(config as never) }];
  const shop = world.node({ path: "shop", logger: "silent", inspect, children });
  await world.up(shop);
  await world.settle(
    machineAt(shop, "shop.a")
      .send({ type: "knot" })
      .catch(() => {}),
  );
  await world.run(5_000);
  expect([...shown.values()].toSorted()).toEqual([...crashed.map(() => "active xstate.init"), ...crashed].toSorted());
  expect([...owners.values()].filter(({ size }) => size > 1)).toEqual([]);
  expect([...owners.keys()]).toContain("node:shop.a");
});

test.for([null, 500])(
  "shows the recovery timeout only if there is one: %s, and no payload",
  async (recoveryTimeoutMs) => {
    const world = new World();
    const seen: string[] = [];
    const inspect = (event: InspectionEvent) =>
      void seen.push(JSON.stringify("event" in event ? event.event : "action" in event && event.action));
    const shop = world.node({
      path: "shop",
      children: [{ id: "a" }],
      inspect,
      recoveryTimeoutMs,
      revealPayloads: true,
    });
    const a = world.node({ path: "shop.a", commands });
    await world.up(shop, a);
    await world.settle(shop.command("a", "echo", "hunter2"));
    await world.settle(a.stop());
    await world.run(1_000);
    expect(seen.join().includes("after.recoveryTimeout")).toBe(recoveryTimeoutMs !== null);
    expect(seen.join()).not.toContain("hunter2");
  },
);

test.for([
  ["finished", { type: "final" }],
  ["failed", { entry: fail }],
] as const)("keeps no event that was sent to a child that has %s", async ([, end]) => {
  setFlagsFromString("--expose-gc");
  const world = new World();
  const bit = createMachine({ initial: "on", states: { on: { on: { wear: "off" } }, off: end } });
  const machine = createMachine({ invoke: { id: "bit", src: bit, onError: { actions: () => {} } } });
  let child: AnyActorRef | undefined;
  const inspect = ({ actorRef }: InspectionEvent): void => {
    if ((actorRef as AnyActorRef).id === "bit") child = actorRef as AnyActorRef;
  };
  const children = [{ id: "a", machine }];
  await world.up(world.node({ path: "shop", inspect, children }));
  child?.send({ type: "wear" });
  const event = new WeakRef({ type: "turn" });
  child?.send(event.deref());
  await new Promise(setImmediate);
  (runInNewContext("gc") as () => void)();
  expect([child?.id, event.deref()]).toEqual(["bit", undefined]);
});
