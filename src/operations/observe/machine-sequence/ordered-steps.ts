/** Puts the histories of a sequence diagram on one clock, and their steps into the order of `order.ts`. */
import { type ClockEstimate, Clocks } from "./clocks.js";
import { inOrder } from "./order.js";
import type { History, MachineStep } from "./selection.js";

export interface CorrectedHistory extends History {
  /** Its `offsetMs` is against the clock that most machines have, and the times of the steps are already corrected by it. */
  readonly estimate: ClockEstimate;
}

/** A clock that was not measured counts as the one that most machines have. */
export function onCommonClock(histories: readonly History[]): CorrectedHistory[] {
  const ranges = histories.flatMap(({ offset }) => offset ?? []);
  const estimates = new Clocks().estimate(ranges);
  const common = { ...mostCommon(estimates), errorMs: 0 };
  return histories.map((history) => {
    const own = (history.offset && estimates[ranges.indexOf(history.offset)]) ?? common;
    const offsetMs = own.offsetMs - common.offsetMs;
    const steps = history.steps.map((step) => ({ ...step, atMs: step.atMs - offsetMs }));
    return { ...history, steps, estimate: { ...own, offsetMs } };
  });
}

function mostCommon(estimates: readonly ClockEstimate[]): ClockEstimate {
  const usersOf = ({ clock }: ClockEstimate): number => estimates.filter((each) => each.clock === clock).length;
  return estimates.toSorted((one, other) => usersOf(other) - usersOf(one))[0] ?? { clock: {}, offsetMs: 0, errorMs: 0 };
}

/**
 * Orders the latest wanted steps of each machine as its whole history does. A step that is not shown can be the only sign
 * of which machine has begun an exchange.
 */
export function inOrderOfWhole(
  shown: readonly History[],
  whole: readonly CorrectedHistory[],
  isWanted: (step: MachineStep) => boolean,
): MachineStep[] {
  const timed = whole.map(({ name, steps, estimate: { clock, errorMs } }) => {
    const own = steps.map((step) => ({ ...step, clock, errorMs, cause: step.isFromMachine ? step.from : null }));
    return [name, own] as const;
  });
  const stacks = new Map(shown.map(({ name, steps }) => [name, [...steps]]));
  const latestFirst = inOrder(timed).filter(isWanted).toReversed();
  return latestFirst.flatMap(({ to }) => stacks.get(to)?.pop() ?? []).toReversed();
}
