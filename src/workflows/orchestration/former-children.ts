/**
 * Loads the child workflow that a re-run replaces, and passes its idempotency keys to the new child. A key contains the
 * id of its run, so without this the new child would repeat every effect of the old one, such as a payment.
 *
 * A _former child_ is the replaced run. It cannot be resumed, because it has timed out, completed or been undone.
 * A _token_ is the version of a run at which an attempt of a step started. A step's key is built from the token of its
 * first attempt, and a child's id from the token of the attempt that created it.
 * A _note_ (`UnknownOutcome`) is what a step passes on: that first token, a digest of its input and, for a `workflow`
 * step, the tokens of its own former children.
 *
 * `inherited-keys.ts` decides which steps pass a note on. This file turns the notes' tokens into keys and run ids.
 */
import { cancel } from "../../../machines/workflows/control.js";
import { inherit, passedKeysOf } from "../../../machines/workflows/inherited-keys.js";
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import type { KeyLists } from "../../../machines/workflows/key-decision.js";
import { Run } from "../../../machines/workflows/run.js";
import { childIdsOf, idempotencyKeyOf } from "../execution/assignment.js";
import type { StateManager } from "../state/state-manager.js";

/** Returns the first of these runs that exists. An attempt may have timed out before its child was created. */
export async function findFormerChild(state: StateManager, ids: readonly string[]): Promise<Run | null> {
  for (const id of ids) {
    const stored = await state.load(id);
    if (stored !== null) return new Run(stored.summary, stored);
  }
  return null;
}

export function inheritKeys(child: Run, former: Run, keepKeys = false): void {
  inherit(child, passedKeysOf(former, keepKeys), (stepId, { token, formerChildren }) =>
    formerChildren === undefined
      ? { key: idempotencyKeyOf(former, stepId, token) }
      : { childIds: childIdsOf(former, stepId, formerChildren) },
  );
}

/** Returns what happens to the keys of a step's former child when it is replaced. Steps are named `stepId/childStep`. */
export async function keysInFormerChild(
  state: StateManager,
  parent: Run,
  stepId: string,
  tokens: readonly number[],
  keepKeys: boolean,
): Promise<KeyLists> {
  const former = await findFormerChild(state, childIdsOf(parent, stepId, tokens));
  if (former === null) return { mayTakeEffectTwice: [stepId], keptKeys: [] };
  // Its cancellation is on the way. This changes only the copy.
  if (!hasEnded(former)) cancel(former, { mode: "immediate" });
  const { notes, mayTakeEffectTwice } = passedKeysOf(former, keepKeys);
  const repeated = new Set(mayTakeEffectTwice);
  const keptKeys: string[] = [];
  for (const [id, { formerChildren }] of notes) {
    if (formerChildren === undefined) {
      keptKeys.push(id);
      continue;
    }
    const nested = await keysInFormerChild(state, former, id, formerChildren, keepKeys);
    for (const step of nested.keptKeys) keptKeys.push(step);
    if (!repeated.has(id)) for (const step of nested.mayTakeEffectTwice) repeated.add(step);
  }
  return within(stepId, { mayTakeEffectTwice: [...repeated], keptKeys });
}

/** Names the steps of a child as its parent does. */
export function within(stepId: string, { mayTakeEffectTwice, keptKeys }: KeyLists): KeyLists {
  const named = (id: string): string => `${stepId}/${id}`;
  return { mayTakeEffectTwice: mayTakeEffectTwice.map(named), keptKeys: keptKeys.map(named) };
}
