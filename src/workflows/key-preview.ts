/**
 * Predicts what a re-run does to the idempotency keys inside child workflows. A child is resumed or replaced only when
 * its step starts again, so without this the re-run's result could not warn that a payment in a child will repeat.
 *
 * The preview re-runs a _copy_: a run that is loaded for this purpose and never written. It then follows the decision
 * for each `workflow` step (`key-decision.ts`) into that step's child. A child's step is listed as
 * `parentStep/childStep`.
 */
import { standingSteps } from "../../machines/workflows/inherited-keys.js";
import type { KeyDecision, KeyLists } from "../../machines/workflows/key-decision.js";
import { type Rerun, rerunWithDecisions } from "../../machines/workflows/rewind.js";
import type { Run } from "../../machines/workflows/run.js";
import type { Step } from "../../machines/workflows/step.js";
import type { Steps } from "../../machines/workflows/steps.js";
import { childTokensOf } from "../../machines/workflows/unknown-outcome.js";
import { attemptId } from "./execution/assignment.js";
import { keysInFormerChild, within } from "./orchestration/former-children.js";
import { findRun } from "./reading.js";
import type { StateManager } from "./state/state-manager.js";

/** Re-runs a copy of a run. Returns what that does to the keys of its own steps, and to those in its children. */
export async function previewKeys(
  state: StateManager,
  copy: Run,
  options: Rerun,
): Promise<{ readonly own: Partial<KeyLists>; readonly children: KeyLists }> {
  const before = copy.steps;
  const result = rerunWithDecisions(copy, options);
  if (typeof result === "string") return { own: {}, children: joined([]) };
  const { difference, decisions } = result;
  const partlyUndone = partlyUndoneSteps(before);
  const listed = new Set(difference.mayTakeEffectTwice);
  const found: KeyLists[] = [];
  for (const id of difference.reset) {
    const step = before.byId.get(id);
    if (step?.vertex.kind !== "workflow") continue;
    const decision = decisions.get(id);
    const kept = decision === undefined ? null : await keysInKeptChild(state, copy, id, decision);
    if (kept !== null) found.push(kept);
    else if (partlyUndone.has(step) && !listed.has(id)) found.push(await keysInUndoneChild(state, copy, step));
  }
  return { own: difference, children: joined(found) };
}

/** Returns null unless the decision names a child to inherit from or to resume. */
async function keysInKeptChild(
  state: StateManager,
  run: Run,
  id: string,
  decision: KeyDecision,
): Promise<KeyLists | null> {
  const keepKeys = decision.note?.keepsKeys === true;
  if (decision.type === "inherit") return await keysInFormerChild(state, run, id, decision.formerChildren, keepKeys);
  if (decision.type === "keep" || decision.childToken === undefined) return null;
  const { childToken, renewsKeys } = decision;
  const child = await findRun(state, attemptId(run.summary, id, childToken));
  // A deleted child starts again with new keys.
  if (child === null) return { mayTakeEffectTwice: [id], keptKeys: [] };
  // A failure handler's completed child is kept as it is, so none of its steps has its effect again.
  if (child.status !== "failed") return { mayTakeEffectTwice: [], keptKeys: [id] };
  const options = { plan: child.plan, from: null, downstream: true, renewsKeys, keepKeys };
  const { own, children } = await previewKeys(state, child, options);
  return within(id, joined([own, children]));
}

/** Returns the steps whose undo has completed although an effect may remain: their child has undone itself. */
function partlyUndoneSteps(steps: Steps): ReadonlySet<Step> {
  const standing = standingSteps(steps);
  const completed = steps.undos.filter(({ record }) => record.status === "completed");
  return new Set(completed.flatMap(({ undone }) => undone ?? []).filter((step) => standing.has(step)));
}

/** A child that has undone itself may have steps without an undo. The new child repeats those with new keys. */
async function keysInUndoneChild(state: StateManager, run: Run, step: Step): Promise<KeyLists> {
  const { mayTakeEffectTwice, keptKeys } = await keysInFormerChild(state, run, step.id, childTokensOf(step), true);
  return { mayTakeEffectTwice: [...new Set([...keptKeys, ...mayTakeEffectTwice])], keptKeys: [] };
}

export function joined(lists: readonly Partial<KeyLists>[]): KeyLists {
  return {
    mayTakeEffectTwice: lists.flatMap(({ mayTakeEffectTwice = [] }) => mayTakeEffectTwice),
    keptKeys: lists.flatMap(({ keptKeys = [] }) => keptKeys),
  };
}
