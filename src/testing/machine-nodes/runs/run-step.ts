/** One thing that can happen to a node under test. */
import type { AnyEventObject } from "xstate";
import type { TakenOutcome } from "../options.js";

/**
 * - `machine`: a sample event, a stand-in's outcome, a document or a wait. It is tried in each situation.
 * - `setback`: the parent leaves, a child crashes, or the node fails or stops. It is tried once in each state.
 * - `recovery`: the next step back to a healthy tree, which includes the node's start.
 * - `race`: a step that only a run with races has.
 */
export type StepKind = "machine" | "setback" | "recovery" | "race";

/** The id of the step that waits for the next timer. */
export const WAIT = "wait";

/** Ends the line of a late arrival in a failing path. */
export const LATE = " [late]";

/** Stands between a step and the states after it in a failing path. */
const ARROW = " → ";

/** A machine may have no states to show. */
export function lineOfStep(text: string, states: string): string {
  return states === "" ? text : text + ARROW + states;
}

export function statesOfLine(line: string): string {
  return line.includes(ARROW) ? line.slice(line.lastIndexOf(ARROW) + ARROW.length) : "";
}

export interface RunStep {
  /** The same in each run. */
  readonly id: string;
  readonly kind: StepKind;
  /** How a failing path shows it. @default the id */
  readonly text?: string;
  /** It is the outcome of an actor's later invocation, which an earlier invocation could take too. */
  readonly isOvertaking?: boolean;
  /** It is the crash of a descendant under test, or another setback that depends on the descendants' states. */
  readonly isOfDescendant?: boolean;
  /** In a run with races: it overtakes an event, lets time pass or crashes a descendant. */
  readonly isDeviation?: boolean;
  /** In a run with races: it is the arrival of a call that has been overtaken. */
  readonly isLate?: boolean;
  /** The path of the machine that it acts on. @default that of the node under test */
  readonly path?: string;
  /** The id without the events' data. @default the id */
  readonly sort?: string;
  /** The id without its events, which may differ once earlier steps are left out. @default the id */
  readonly looseId?: string;
  /** The event that it gives the machine. */
  readonly event?: AnyEventObject | undefined;
  readonly outcome?: TakenOutcome;
  take(): unknown;
}

export function stepWithId(run: { readonly steps: readonly RunStep[] }, id: string | undefined): RunStep | undefined {
  return run.steps.find((step) => step.id === id);
}
