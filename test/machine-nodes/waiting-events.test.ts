/** Events that wait for a slow or absent machine. The default `commandTimeoutMs` is 30 s. */
import { getHeapStatistics } from "node:v8";
import { expect, it } from "vitest";
import { type AnyActorRef, type AnyEventObject, createMachine, sendParent } from "xstate";
import { census } from "../support/census.js";
import { stage } from "./stage.js";

/** A hub, and a site in another process that passes on what `send` gives it. The hub takes `stepMs` for each event. */
async function hubAndSite(stepMs = 0) {
  const { world, add, logged } = stage();
  const arrivals: { n: number; ageMs: number }[] = [];
  const note = ({ event }: { event: AnyEventObject }): void => {
    arrivals.push({ n: event["n"], ageMs: world.clock.now() - event["atMs"] });
  };
  const validate = (value: unknown) =>
    new Promise((resolve) => world.clock.setTimeout(() => resolve({ value }), stepMs));
  const machineOptions =
    stepMs === 0 ? {} : { events: { "~standard": { version: 1, vendor: "test", validate } } as never };
  let site: AnyActorRef | undefined;
  const entry = ({ self }: { self: AnyActorRef }): void => void (site = self);
  add("hub", {
    machine: createMachine({ on: { row: { actions: note } } }),
    machineOptions,
    children: [{ id: "site" }],
  });
  add("hub.site", { machine: createMachine({ entry, on: { row: { actions: sendParent(({ event }) => event) } } }) });
  await world.run(5_000);
  const send = (n: number, more = {}): void => site?.send({ type: "row", n, atMs: world.clock.now(), ...more });
  const droppedCount = (): number => logged("machine.dropped").reduce((sum, { count }) => sum + Number(count), 0);
  return { world, send, arrivals, droppedCount, logged };
}

it("applies no event long after its wait, and counts exactly the others as dropped", async () => {
  const { world, send, arrivals, droppedCount } = await hubAndSite(500);
  for (let n = 0; n < 800; n++) {
    send(n);
    await world.run(125);
  }
  await world.run(400_000);

  expect(Math.max(...arrivals.map(({ ageMs }) => ageMs))).toBeLessThanOrEqual(34_000);
  expect(arrivals.length + droppedCount()).toBe(800);
  expect(arrivals).toEqual(arrivals.toSorted((one, other) => one.n - other.n));
});

it("loses only the oldest events in an outage that outlasts their wait", async () => {
  const { world, send, arrivals } = await hubAndSite();
  world.host("hub.site").disconnect();
  for (let n = 0; n < 35; n++) {
    send(n);
    await world.run(1_000);
  }
  world.host("hub.site").reconnect();
  await world.run(70_000);

  expect(arrivals.slice(-25).map(({ n }) => n)).toEqual(Array.from({ length: 25 }, (_, index) => 10 + index));
});

it("keeps large events encoded while they wait, and still names a dropped one", async () => {
  const { world, send, logged } = await hubAndSite();
  const points = Array.from({ length: 20_000 }, (_, index) => [index % 100, index % 7]);
  const heapMiB = async (): Promise<number> => (await census().alive(), getHeapStatistics().used_heap_size / 2 ** 20);
  world.host("hub.site").disconnect();
  const before = await heapMiB();
  for (let n = 0; n < 30; n++) send(n, { points });
  await world.run(1_000);

  expect((await heapMiB()) - before).toBeLessThan(20);
  await world.run(40_000);
  expect(logged("machine.dropped")[0]).toMatchObject({ type: "row" });
});
