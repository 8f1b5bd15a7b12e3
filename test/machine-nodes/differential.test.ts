/** Holding and discarding steps relies on XState's low-level scope, so it is compared with plain XState on random machines. */
import { expect, it, onTestFinished, vi } from "vitest";
import { createActor } from "xstate";
import { PlainActor } from "../../src/statechart/plain-actor.js";
import { SimulatedClock } from "../../src/testing/index.js";
import { seededRandom } from "../../src/testing/world/prng.js";
import { EVENTS, randomMachine, World } from "../actors/shard/random-machine.js";
import { sized } from "../support/sample.js";

const SEEDS = Number(process.env["FUZZ_RUNS"] ?? sized({ sample: 5, whole: 60 }));

/** A step can be rejected only before its first action function. */
function worldOf(seed: number): World {
  return Object.assign(new World(), { hasActionFunctions: seed % 4 === 0 });
}

function heldActor(seed: number) {
  const [world, clock] = [worldOf(seed), new SimulatedClock()];
  const latest = { value: undefined as unknown, status: "" };
  const actor = new PlainActor({
    machine: randomMachine(seed, world),
    input: undefined,
    clock,
    maxIterations: 10_000,
    maxChainedEvents: 10_000,
    host: {},
    isHostEnding: () => false,
    inspect: null,
    onStep: ({ view: { value, status } }) => Object.assign(latest, { value, status }),
    onLateError: () => {},
    refuse: () => {},
  });
  actor.start();
  return { world, clock, actor, latest };
}

function ordinaryActor(seed: number) {
  const [world, clock] = [worldOf(seed), new SimulatedClock()];
  const actor = createActor(randomMachine(seed, world), { clock });
  actor.subscribe({ error: () => {} });
  return { world, clock, actor: actor.start() };
}

/** Returns how many events were rejected. */
async function compare(seed: number): Promise<number> {
  const random = seededRandom(seed + 1_000_000);
  const [held, ordinary] = [heldActor(seed), ordinaryActor(seed)];
  let rejections = 0;
  for (let step = 0; step < 40 && held.latest.status === "active"; step++) {
    const [choice, number] = [random(), Math.floor(random() * 1_000)];
    const event = { type: EVENTS[number % EVENTS.length] as string };
    if (choice < 0.7) {
      if (held.actor.send(event, () => (choice < 0.3 ? new Error("rejected") : null)) === null)
        ordinary.actor.send(event);
      else rejections++;
    }
    const names = held.world.names();
    for (const { world, clock } of [held, ordinary]) {
      if (choice > 0.85) world.act(names[number % names.length] ?? "", number);
      await clock.advance(choice > 0.7 ? 15 : 0);
    }
    const { value, status } = ordinary.actor.getSnapshot() as typeof held.latest;
    expect(held.latest, `seed ${seed}`).toEqual({ value, status });
    // After a crash, only the node stops the machine's children.
    if (status !== "error") expect(held.world.log.splice(0), `seed ${seed}`).toEqual(ordinary.world.log.splice(0));
  }
  return rejections;
}

it("has the states and effects of an XState actor that gets only the accepted events", async () => {
  // XState warns about each event for a stopped child.
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  let rejections = 0;
  for (let seed = 1; seed <= SEEDS; seed++) rejections += await compare(seed);
  expect(rejections).toBeGreaterThan(SEEDS);
});
