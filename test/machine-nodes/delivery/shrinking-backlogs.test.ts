/** A batch outlasts `commandTimeoutMs` (30 s) while its target works it off, and an overload does not. */
import { describe, expect, it } from "vitest";
import { type AnyActorRef, type AnyEventObject, createMachine } from "xstate";
import { sendToNode } from "../../../src/index.js";
import { stage } from "../stage.js";

const TARGETS = { "one process": "hub.store", "two processes": "hub.store", "a relay": "hub.relay.store" };
type Layout = keyof typeof TARGETS;

/** A hub that sends rows to a store, which takes `stepMs` for each. */
async function hubAndStore(layout: Layout, stepMs: number) {
  const { world, add, logged } = stage();
  const stored: { n: number; ageMs: number }[] = [];
  const note = ({ event }: { event: AnyEventObject }): void =>
    void stored.push({ n: event["n"], ageMs: world.clock.now() - event["atMs"] });
  const validate = (value: unknown) =>
    new Promise((resolve) => world.clock.setTimeout(() => resolve({ value }), stepMs));
  const events = { "~standard": { version: 1, vendor: "test", validate } } as never;
  const store = {
    machine: createMachine({ on: { row: { actions: note } } }),
    machineOptions: stepMs === 0 ? {} : { events },
  };
  let hub: AnyActorRef | undefined;
  const machine = createMachine({
    entry: ({ self }) => void (hub = self),
    on: { row: { actions: sendToNode(TARGETS[layout], ({ event }) => event) } },
  });
  const child = layout === "one process" ? { id: "store", ...store } : { id: layout === "a relay" ? "relay" : "store" };
  add("hub", { machine, children: [child] });
  if (layout === "a relay") add("hub.relay", { children: [{ id: "store" }] });
  if (layout !== "one process") add(TARGETS[layout], store);
  await world.run(5_000);
  let sent = 0;
  const send = (count: number, bytes = 0): void => {
    const data = new Uint8Array(bytes);
    for (let left = count; left > 0; left--) hub?.send({ type: "row", n: sent++, atMs: world.clock.now(), data });
  };
  /** The counts of rows that are not stored in their turn, and of warnings. */
  const faults = () => ({
    missing: sent - stored.filter(({ n }, at) => n === at).length,
    drops: logged("machine.dropped").length,
  });
  const oldestMs = (): number => Math.max(...stored.map(({ ageMs }) => ageMs));
  return { world, send, stored, faults, oldestMs };
}

describe.each(Object.keys(TARGETS) as Layout[])("through %s", (layout) => {
  it.each([0, 50_000, 200_000])("delivers a batch of rows of %i bytes, and a trickle behind it", async (bytes) => {
    const { world, send, faults } = await hubAndStore(layout, 500);
    send(250, bytes);
    for (let left = 30; left > 0; left--) {
      await world.run(4_000);
      send(1);
    }
    await world.run(40_000);
    expect(faults()).toEqual({ missing: 0, drops: 0 });
  });

  it("delivers a batch that is sent in parts for ten seconds", async () => {
    const { world, send, faults } = await hubAndStore(layout, 500);
    for (let left = 10; left > 0; left--) {
      send(25);
      await world.run(1_000);
    }
    await world.run(130_000);
    expect(faults()).toEqual({ missing: 0, drops: 0 });
  });

  it.each([
    { everyMs: 1_000, bytes: 0, ageMaxMs: 40_000 },
    { everyMs: 1_000, bytes: 200_000, ageMaxMs: 50_000 },
    { everyMs: 15_000, bytes: 0, ageMaxMs: 100_000 },
  ])("sheds an overload of rows of $bytes bytes that come every $everyMs ms", async ({ everyMs, bytes, ageMaxMs }) => {
    const { world, send, oldestMs } = await hubAndStore(layout, 500);
    for (let atMs = 0; atMs < 240_000; atMs += everyMs) {
      send(everyMs / 250, bytes);
      await world.run(everyMs);
    }
    expect(oldestMs()).toBeLessThan(ageMaxMs);
  });
});

it("delivers a long batch across a deploy of its target", async () => {
  const { world, send, faults } = await hubAndStore("two processes", 500);
  send(300);
  await world.run(50_000);
  const stopped = world.node("hub.store").stop();
  await world.run(12_000);
  await stopped;
  world.restart("hub.store");
  await world.run(130_000);
  expect(faults()).toEqual({ missing: 0, drops: 0 });
});

it("drops the rest of a batch whose target has gone", async () => {
  const { world, send, stored } = await hubAndStore("two processes", 500);
  send(300);
  await world.run(50_000);
  void world.node("hub.store").stop();
  await world.run(45_000);
  const { length } = stored;
  world.restart("hub.store");
  await world.run(20_000);
  expect(stored).toHaveLength(length);
});

it.each([
  { count: 300, bytes: 10_000 },
  { count: 30_000, bytes: 50 },
  { count: 40, bytes: 200_000 },
])("delivers $count rows of $bytes bytes on a slow line", async ({ count, bytes }) => {
  const { world, send, faults } = await hubAndStore("two processes", 0);
  world.network.throttle(["hub.store"], 256_000);
  send(count, bytes);
  await world.run(400_000);
  expect(faults()).toEqual({ missing: 0, drops: 0 });
});

it.each([
  { rate: 64_000, count: 600, bytes: 10_000 },
  { rate: 32_000, count: 30_000, bytes: 50 },
])("delivers $count rows to a peer that seems silent between two answers", async ({ rate, count, bytes }) => {
  const { world, send, faults } = await hubAndStore("two processes", 0);
  world.network.throttle(["hub.store"], rate);
  send(count, bytes);
  await world.run(600_000);
  expect(faults()).toEqual({ missing: 0, drops: 0 });
});

it.each(["one process", "two processes"] as const)("gives a slight overload in %s no extra time", async (layout) => {
  const { world, send, oldestMs } = await hubAndStore(layout, 105);
  send(350);
  for (let left = 400; left > 0; left--) {
    await world.run(100);
    send(1);
  }
  expect(oldestMs()).toBeLessThan(31_000);
});

it("gives no extra time for rows that only move on to a relay whose store is absent", async () => {
  const { world, send, stored } = await hubAndStore("a relay", 0);
  void world.node("hub.relay.store").stop();
  await world.run(1_000);
  for (const pauseMs of [10_000, 200, 35_000]) {
    send(1);
    await world.run(pauseMs);
  }
  world.restart("hub.relay.store");
  await world.run(5_000);
  expect(stored).toEqual([]);
});
