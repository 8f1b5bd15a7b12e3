/**
 * Gives the model's first state the dates of a real start. The model starts all machines at once. Real nodes take a step
 * for each child that joins, so their first timers are older, and could otherwise fire in another order.
 */
import type { Path } from "../learned-graph.js";
import type { MachineRun } from "../runs/machine-run.js";
import type { ModelState, Timer } from "./state.js";

export interface RealStart {
  /** The loose ids of its steps. */
  readonly path: Path;
  readonly endedAtMs: number;
  /** Earliest first. */
  readonly timers: readonly Pick<Timer, "path" | "dueAtMs">[];
}

/** Takes the real steps that the model's first move stands for. */
export async function startWithRaces(run: MachineRun): Promise<RealStart> {
  await run.take(run.races.begin);
  for (let [step] = run.steps; step?.kind === "recovery"; [step] = run.steps) await run.take(step);
  const timers = run.machines.timers.map(({ member, held }) => ({ path: member.path, dueAtMs: held.dueAtMs }));
  return { path: [...run.looseIds], endedAtMs: run.tree.clock.wallNow(), timers };
}

/** Returns the state unchanged if its machines have set other timers than the real ones. */
export function withDatesOf(start: RealStart, state: ModelState): ModelState {
  const unmatched = [...state.timers];
  const timers: Timer[] = [];
  for (const { path, dueAtMs } of start.timers) {
    const index = unmatched.findIndex((timer) => timer.path === path);
    if (index === -1) return state;
    const [timer] = unmatched.splice(index, 1);
    timers.push({ ...(timer as Timer), dueAtMs });
  }
  return unmatched.length === 0 ? { ...state, timers, nowMs: start.endedAtMs } : state;
}
