/**
 * Runs that a durable actor has started and no longer waits for.
 *
 * WGU1. Such a run does not start its steps again, unless an operator forces it. Its undo can always be retried.
 * WGU2. While it may still undo steps, it is a predecessor of its actor's new runs of the same workflow, and they start
 *      no step. A failed undo counts, because an operator may retry it.
 * WGU3. A child run that has ended starts again only through its parent, unless an operator forces it or nothing above it
 *      can be cancelled. The parent no longer waits for such a child, so a cancellation would not reach it.
 */
import { hashOf } from "../pools/choice.js";
import type { WorkflowDefinition } from "./definition.js";
import type { RunHold, RunSummary } from "./records.js";
import { mayUndo } from "./undo-steps.js";

/** Begins the entry of `waitsFor` by which a predecessor is found. */
export const UNDO_PREFIX = "undo:";

interface Owned extends Pick<RunSummary, "actor"> {
  readonly hold?: RunHold | undefined;
}

export function isGivenUp({ actor, hold }: Owned): boolean {
  return actor !== undefined && hold === undefined;
}

/** Adds `isAwaited`, which is derived on reading, so that it is also right for runs that release 0.1.0 has stored. */
export function withAwaited(summary: RunSummary): RunSummary {
  return summary.actor === undefined ? summary : { ...summary, isAwaited: !isGivenUp(summary) };
}

/** Whether a cancelled run of this definition may run steps that take effects back. */
export function hasCompensation(definition: WorkflowDefinition): boolean {
  return mayUndo(definition) || definition.steps.some(({ runOnCancel }) => runOnCancel === true);
}

/** The entry of `waitsFor` that the predecessors of a run have. It is a hash, because an actor's id may be too long for a key. */
export function undoMarkOf({ actor, name }: Pick<RunSummary, "actor" | "name">): string {
  return UNDO_PREFIX + (hashOf(JSON.stringify([actor?.kind, actor?.id, name])) >>> 0).toString(36);
}
