/** One seed of a peak: a service gets more calls than it can answer, or stalls, and then its usual load again. */
import { propertyOf } from "../../../src/base/mishaps.js";
import { SimulatedWorld } from "../../../src/testing/world/simulated-world.js";
import { Dice } from "../fleet/dice.js";
import type { BrokenRule, SeedReport } from "../seed-worker.js";
import { offer, work } from "./load.js";
import { MEMBERS, type Shape, SHAPES, SLOTS, startService } from "./service.js";

export interface Peak {
  readonly shape: Shape;
  /** The load as a multiple of the capacity, or a dependency that holds all handlers. */
  readonly load: number | "stall";
  readonly timeoutMs: number;
  readonly obeysAbort: boolean;
}

export interface PeakReport extends SeedReport {
  readonly journal: readonly string[];
}

const HANDLER_MS = 500;
const CAPACITY_PER_SECOND = (1_000 * SLOTS) / HANDLER_MS;
const USUAL_LOAD = 0.7;
const RECOVERY_DEADLINES = 3;
const GOODPUT_MIN = 0.8;

export function simulatePeak(seed: number): Promise<PeakReport> {
  const dice = new Dice(seed);
  return playPeak(seed, {
    shape: dice.pick(SHAPES),
    load: dice.pick([2, 3, "stall"]),
    timeoutMs: dice.pick([1_500, 2_000]),
    obeysAbort: dice.chance(0.5),
  });
}

export async function playPeak(seed: number, peak: Peak): Promise<PeakReport> {
  const { shape, load, timeoutMs, obeysAbort } = peak;
  const dice = new Dice(seed);
  const world = new SimulatedWorld({ seed });
  const { clock } = world;
  const broken: BrokenRule[] = [];
  const breaks = (invariant: string, what: string): void => void broken.push({ invariant, what, atMs: clock.now() });
  const started = new Set<number>();
  const notStarted = new Set<number>();
  let [calls, goodput, recoveryMs] = [0, 0, 0];

  const find = (number: number, { signal }: { readonly signal: AbortSignal }): Promise<void> => {
    if (started.has(number)) breaks("at-most-once", `call ${number} ran twice`);
    started.add(number);
    const stallMs = load === "stall" ? Math.max(0, endAtMs - clock.now()) : 0;
    return work(clock, stallMs + HANDLER_MS * (0.9 + 0.2 * dice.random()), obeysAbort ? signal : undefined);
  };
  const { caller, path } = await startService(world, shape, () => ({ commands: { find } }));
  const peakMs = (load === "stall" ? 2 : 5) * timeoutMs;
  const endAtMs = clock.now() + peakMs;
  const measuredMs = 2 * timeoutMs;

  const call = async (): Promise<void> => {
    const number = calls++;
    const afterPeakMs = clock.now() - endAtMs;
    try {
      await caller.call(path, "find", number, { timeoutMs });
      if (clock.now() > endAtMs - measuredMs && clock.now() <= endAtMs) goodput++;
    } catch (error) {
      if (propertyOf(error, "status") === "notStarted") notStarted.add(number);
      recoveryMs = Math.max(recoveryMs, afterPeakMs);
    }
  };
  const untilMs = peakMs + (RECOVERY_DEADLINES + 2) * timeoutMs;
  offer(clock, (load === "stall" ? USUAL_LOAD : load) * CAPACITY_PER_SECOND, [0, peakMs], call);
  offer(clock, USUAL_LOAD * CAPACITY_PER_SECOND, [peakMs, untilMs], call);
  await world.run(untilMs + timeoutMs);

  if (recoveryMs > RECOVERY_DEADLINES * timeoutMs) breaks("recovers", `a call failed ${recoveryMs} ms after the peak`);
  const capacity = (CAPACITY_PER_SECOND * measuredMs) / 1_000;
  if (load !== "stall" && goodput < GOODPUT_MIN * capacity)
    breaks("goodput", `${goodput} of ${capacity} possible answers`);
  for (const number of notStarted) if (started.has(number)) breaks("not-started", `call ${number} ran`);
  const nodes = shape === "node" ? 3 : 3 + MEMBERS.length;
  return { seed, broken, journal: [JSON.stringify(peak)], recoveryMs, steps: clock.steps, nodes, calls, handovers: 0 };
}
