/**
 * Makes a failing run small: leaves out faults, then shortens those that are left, as long as the same invariant breaks.
 *
 * Delta debugging (Zeller and Hildebrandt, 2002): ever smaller parts of the schedule are left out, from halves to single
 * faults, and whatever is not needed stays out.
 */
import type { Fault, FaultSchedule } from "./schedule.js";
import { simulate, type SimulationOptions, type SimulationResult } from "./simulate.js";

export interface ShrinkOptions {
  /** Runs that may be spent. @default 150 */
  readonly runsMax?: number;
}

/**
 * Runs what failed again and again, and returns its smallest run that breaks the same invariant.
 *
 * @throws InvalidOptionError
 */
export async function shrink(
  options: SimulationOptions,
  { runsMax = 150 }: ShrinkOptions = {},
): Promise<SimulationResult> {
  let smallest = await simulate(options);
  const [first] = smallest.broken;
  if (first === undefined) return smallest;
  let runsLeft = runsMax;
  const faults = (): readonly Fault[] => smallest.schedule.faults;
  /** Keeps the change if the invariant still breaks with it. */
  const stillBreaks = async (change: Partial<FaultSchedule>): Promise<boolean> => {
    if (runsLeft-- <= 0) return false;
    const result = await simulate({ ...options, schedule: { ...smallest.schedule, ...change } });
    const breaks = result.broken.some(({ invariant }) => invariant === first.invariant);
    if (breaks) smallest = result;
    return breaks;
  };
  const hasRuns = (): boolean => runsLeft > 0;

  for (let part = Math.ceil(faults().length / 2); part >= 1; part = part === 1 ? 0 : Math.ceil(part / 2)) {
    for (let from = 0; from < faults().length && hasRuns();) {
      if (!(await stillBreaks({ faults: faults().toSpliced(from, part) }))) from += part;
    }
  }
  for (const calm of [{ duplicate: 0 }, { drop: 0 }, { reorder: false }]) {
    await stillBreaks({ network: { ...smallest.schedule.network, ...calm } });
  }
  for (const [index, fault] of faults().entries()) {
    for (let forMs = Math.floor(fault.forMs / 2); forMs >= 100; forMs = Math.floor(forMs / 2)) {
      if (!(await stillBreaks({ faults: faults().with(index, { ...fault, forMs }) }))) break;
    }
  }
  return smallest;
}
