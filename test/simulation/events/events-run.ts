/** One run: the tree starts, events flow under faults, the logs get time for their last lines, and the checker judges. */
import { SimulatedWorld } from "../../../src/testing/index.js";
import type { BrokenRule, SeedReport } from "../seed-worker.js";
import { violationsOf } from "./checks.js";
import { Faults } from "./faults.js";
import { planOf } from "./plan.js";
import { Recorder } from "./recorder.js";
import { RECOVERY_MS, type Violation } from "./rules.js";
import { EventTree } from "./tree.js";
import type { Truth } from "./truth.js";
import { ordersOf } from "./workload.js";

export interface EventsReport extends SeedReport {
  readonly journal: readonly string[];
}

const START_MS = 20_000;
/** Covers the last event's wait, and the minute for which its drop is gathered. */
const QUIET_MS = 120_000;

export async function simulateEvents(seed: number): Promise<EventsReport> {
  const plan = planOf(seed);
  const world = new SimulatedWorld({ seed });
  const { clock } = world;
  const recorder = new Recorder(plan, clock);
  const { truth, journal } = recorder;
  const tree = new EventTree(plan, world, recorder);
  const faults = new Faults(plan, world, tree, recorder);
  await world.until(() => missingPlaces(truth, 0).length === 0, { withinMs: START_MS });
  await world.run(RECOVERY_MS);
  const missingAtStart = missingPlaces(truth, clock.now());
  recorder.note("the flows start");
  for (const order of ordersOf(plan, seed)) clock.setTimeout(() => tree.order(order), order.atMs);
  for (const fault of plan.faults) clock.setTimeout(() => faults.inject(fault), fault.atMs);
  await world.run(plan.flowingMs + QUIET_MS);
  recorder.note(`${truth.sent.length} events were sent, and ${truth.applications.length} applied`);
  const broken = firstOfEachRule([...missingAtStart, ...violationsOf(truth), ...missingPlaces(truth, clock.now())]);
  journal.push(...broken.slice(1).map(({ what }) => `also broken: ${what}`));
  const counts = { steps: clock.steps, nodes: plan.places.length, calls: truth.sent.length };
  return { seed, broken, journal, ...counts, handovers: 0, recoveryMs: 0 };
}

function missingPlaces({ places, lives }: Truth, atMs: number): Violation[] {
  const runs = (path: string): boolean =>
    lives.some(({ place, readyMs, leavingMs }) => place === path && readyMs < Infinity && leavingMs === Infinity);
  return places
    .filter(({ path }) => !runs(path))
    .map(({ path }) => ({ rule: "heals", atMs, what: `${path} does not run` }));
}

function firstOfEachRule(violations: readonly Violation[]): BrokenRule[] {
  return [...new Set(violations.map(({ rule }) => rule))].map((invariant) => {
    const all = violations.filter(({ rule }) => rule === invariant);
    const { what, atMs } = all[0] as Violation;
    return { invariant, atMs, what: `${invariant}: ${what}${all.length > 1 ? ` (and ${all.length - 1} more)` : ""}` };
  });
}
