/**
 * Keeps a committed signal that its schema rejects. Its sender was told that it had been accepted, and a deploy may have
 * tightened the schema since. The step shows it as its `progress`, so that an operator can accept it with `updateStep`.
 */
import { ADVICE } from "../state/remedies.js";
import { signalsOf } from "./definition.js";
import { hasEnded } from "./lifecycles.js";
import { partOf } from "./references.js";
import type { Run } from "./run.js";
import type { Step } from "./step.js";

export interface RejectedSignal {
  readonly name: string;
  readonly value: unknown;
  readonly by?: string;
  /** The step that the sender has named. */
  readonly step?: string;
}

/**
 * A step keeps only the first rejected signal. Returns false if no step still waits for this one.
 *
 * @param holdsDeadline Whether the signal may have been valid when it was sent. The wait then no longer times out.
 */
export function keepRejectedSignal(run: Run, signal: RejectedSignal, holdsDeadline: boolean): boolean {
  const { name, value, by = "" } = signal;
  const id = signal.step ?? run.plan.definition.steps.find((each) => signalsOf(each).includes(name))?.id;
  const step = run.steps.byId.get(id ?? "");
  if (step === undefined || hasEnded(step.record) || step.signal !== undefined) return false;
  // The step is written in any case, because the signal leaves the queue only with a change of the run.
  const progress = rejectedNameOf(step) === undefined ? { rejectedSignal: { name, value, by } } : step.record.progress;
  run.amend(step, { progress });
  for (const waiting of holdsDeadline ? [step, ...(step.mapping?.members ?? [])] : []) {
    if (waiting.record.dueMs !== undefined) run.amend(waiting, { dueMs: undefined });
  }
  return true;
}

/** Continues the explanation of a step. It quotes nothing of the value, because everybody may read it. */
export function explainRejectedSignal(step: Step): string {
  const name = rejectedNameOf(step);
  if (name === undefined || step.signal !== undefined) return "";
  const kept = `; its schema has rejected a committed signal ${name}, which the step keeps as its progress`;
  return hasEnded(step.record) ? kept : `${kept}: send a valid signal, or complete the step ${ADVICE.updateStep}`;
}

function rejectedNameOf({ vertex, record }: Step): string | undefined {
  const name = vertex.kind === "signal" ? partOf(partOf(record.progress, "rejectedSignal"), "name") : undefined;
  return typeof name === "string" ? name : undefined;
}
