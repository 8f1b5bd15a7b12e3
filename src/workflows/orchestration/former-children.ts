/** Reads the child workflow that a re-run replaces after a timeout. `inherited-keys.ts` decides which keys it passes on. */
import { cancel } from "../../../machines/workflows/control.js";
import { inherit, passedKeysOf } from "../../../machines/workflows/inherited-keys.js";
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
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

export function inheritKeys(child: Run, former: Run): void {
  inherit(child, passedKeysOf(former), (stepId, { token, formerChildren }) =>
    formerChildren === undefined
      ? { key: idempotencyKeyOf(former, stepId, token) }
      : { childIds: childIdsOf(former, stepId, formerChildren) },
  );
}

/** Returns the steps that may take effect twice when a step's former child is replaced, as `stepId/childStep`. */
export async function repeatedInFormerChild(
  state: StateManager,
  parent: Run,
  stepId: string,
  tokens: readonly number[],
): Promise<readonly string[]> {
  const former = await findFormerChild(state, childIdsOf(parent, stepId, tokens));
  if (former === null) return [stepId];
  // Its cancellation is on the way. This changes only the copy.
  if (!hasEnded(former)) cancel(former, { mode: "immediate" });
  const { notes, mayTakeEffectTwice } = passedKeysOf(former);
  const found = new Set(mayTakeEffectTwice);
  for (const [id, { formerChildren }] of notes) {
    if (formerChildren === undefined || found.has(id)) continue;
    for (const nested of await repeatedInFormerChild(state, former, id, formerChildren)) found.add(nested);
  }
  return Array.from(found, (id) => `${stepId}/${id}`);
}
