/** What Stately's inspector is told of nodes' machines, in virtual time. */
import { expect, onTestFinished, test } from "vitest";
import { type AnyStateMachine, createMachine } from "xstate";
import { sleep } from "../../src/base/async/sleep.js";
import { createNode, machineAt, sendToNode } from "../../src/index.js";
import { Inspection } from "../../src/operations/dashboard/inspector/inspection.js";
import { World } from "../tree/node/kit.js";

interface Told {
  readonly type: string;
  readonly sessionId: string;
  readonly sourceId?: string;
  readonly event?: { readonly type: string };
  readonly snapshot?: { readonly status: string; readonly value: unknown };
}

const [EAST, WEST] = ["shop.east/machine", "shop.west/machine"];
const RALLY = ["serve", "lob", "smash", "block", "drop", "net"];

function player(other: string): AnyStateMachine {
  const passes = RALLY.slice(1).map((type, place) => [RALLY[place], { actions: sendToNode(other, { type }) }]);
  const guarded = { guard: "isTired", actions: () => {} };
  const on = { ...Object.fromEntries(passes), net: { actions: () => {} }, rest: guarded };
  return createMachine({ on }, { guards: { isTired: () => false } });
}

async function stage({ skewMs = 0, historyMax = 100 } = {}) {
  const world = new World();
  const node = (path: string, other: string, aheadMs: number) => {
    const { clock, transport } = world.process();
    const skewed = { ...clock, wallNow: () => clock.wallNow() + aheadMs };
    const options = { path, machine: player(other), machineOptions: { historyMax }, logger: "silent" } as const;
    return createNode({ ...options, random: world.random, clock: skewed, transport });
  };
  const shop = world.node({ path: "shop" });
  const [east, west] = [node("shop.east", "shop.west", skewMs), node("shop.west", "shop.east", 0)];
  await world.up(shop, east, west);
  await world.run(10_000);
  const viewer = world.client();
  const inspection = new Inspection(viewer, { path: "shop", actorsMax: 200, heartbeats: false, payloads: false });
  onTestFinished(() => inspection.close());
  const read = async () => (await world.settle(inspection.round())).events as unknown as readonly Told[];
  const round = () => world.run(500).then(read);
  const send = (type: string, from = shop) => world.settle(machineAt(from, "shop.east").send({ type }));
  await round();
  await round();
  return { world, viewer, west, round, send };
}

function eventsOf(told: readonly Told[]): readonly Told[] {
  return told.filter(({ type, sessionId }) => type === "@xstate.event" && sessionId.includes("/"));
}

function typesOf(told: readonly Told[]): unknown[] {
  return eventsOf(told).map(({ event }) => event?.type);
}

test.for([0, 3_000, -3_000])("a rally is told in order if one clock is ahead by %i ms", async (skewMs) => {
  const { round, send } = await stage({ skewMs });
  await send("serve");
  const told = await round();
  expect(typesOf(told)).toEqual(RALLY);
  expect(eventsOf(told).map(({ sourceId }) => sourceId)).toEqual(["shop", EAST, WEST, EAST, WEST, EAST]);
});

test("an effect waits for a cause that only the next round reads", async () => {
  const { world, viewer, west, round, send } = await stage();
  const call = viewer.call.bind(viewer) as (...args: unknown[]) => Promise<unknown>;
  const played = sleep(world.clock, 700);
  // The question to west is slow, so east has answered before the rally, and west answers after it.
  Object.assign(viewer, {
    call: (...args: unknown[]) => (args[0] === west.path ? played.then(() => call(...args)) : call(...args)),
  });
  world.clock.setTimeout(() => void machineAt(west, "shop.east").send({ type: "serve" }), 600);
  const first = await round();
  await send("net");
  expect(typesOf([...first, ...(await round())])).toEqual([...RALLY, "net"]);
});

test("an event from a node's plain code is drawn from the node, not from its machine", async () => {
  const { west, round, send } = await stage();
  await send("net", west);
  expect(eventsOf(await round())).toMatchObject([{ sessionId: EAST, sourceId: "shop.west" }]);
});

test("an ignored event has a note with the guard that refused it, and no snapshot", async () => {
  const { round, send } = await stage();
  await send("dance");
  await send("rest");
  const told = await round();
  expect(typesOf(told)).toEqual(["dance", "(dance ignored)", "rest", "(rest refused by isTired)"]);
  expect(told.filter(({ type, sessionId }) => type === "@xstate.snapshot" && sessionId === EAST)).toEqual([]);
});

test("steps that are no longer kept are counted where they are missing", async () => {
  const { round, send } = await stage({ historyMax: 2 });
  for (let count = 0; count < 7; count++) await send("net");
  expect(typesOf(await round())).toEqual(["(5 steps missing)", "net", "net"]);
});

test("nodes and machines are unknown while they cannot be read, and no step is told twice afterwards", async () => {
  const { world, viewer, round, send } = await stage();
  const latest = (told: readonly Told[], id: string) => told.findLast((each) => each.sessionId === id)?.snapshot;
  const process = world.processOf(viewer);
  process.passes = () => false;
  const during = [...(await round()), ...(await round())];
  expect(latest(during, "shop")).toMatchObject({ value: "UNKNOWN" });
  expect(latest(during, WEST)).toMatchObject({ status: "unknown" });
  await send("net");
  process.passes = () => true;
  await world.run(10_000);
  const after = [...(await round()), ...(await round())];
  expect(typesOf(after)).toEqual(["net"]);
  expect(latest(after, "shop")).toMatchObject({ value: "SYNCHRONIZED" });
  expect(latest(after, WEST)).toMatchObject({ status: "active" });
});
