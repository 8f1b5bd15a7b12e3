/**
 * Rejects a re-run that may repeat the effect of an uncertain step (`uncertain-undos.ts`) under a new idempotency key.
 * Such a re-run would charge twice, and erase the only record that the first charge may stand.
 *
 * A step's _path_ is its id, or `parentStep/childStep` inside a child workflow.
 */
import { ADVICE } from "../../machines/state/remedies.js";
import type { Run } from "../../machines/workflows/run.js";
import type { Step } from "../../machines/workflows/step.js";
import { uncertainUndosOf } from "../../machines/workflows/uncertain-undos.js";
import { childTokensOf } from "../../machines/workflows/unknown-outcome.js";
import { OrchestrationError } from "../base/errors.js";
import { codeOf, propertyOf } from "../base/mishaps.js";
import { childIdsOf } from "./execution/assignment.js";
import { findFormerChild } from "./orchestration/former-children.js";
import type { StateManager } from "./state/state-manager.js";

const NAMED_MAX = 10;

/** The paths of the uncertain steps in child workflows, by the id of the step that ran the child. */
type ChildPaths = ReadonlyMap<string, readonly string[]>;

/** Returns the ids of the steps that `from` must name for the re-run to be accepted, or null for any other error. */
export function uncertainStepsIn(error: unknown): readonly string[] | null {
  const isUncertain = codeOf(error) === "WORKFLOW_REFUSED" && propertyOf(error, "reason") === "UNCERTAIN";
  return isUncertain ? (propertyOf(error, "steps") as readonly string[]) : null;
}

export async function uncertainChildPaths(state: StateManager, run: Run): Promise<ChildPaths> {
  const paths = new Map<string, readonly string[]>();
  for (const step of uncertainUndosOf(run)) {
    if (step.vertex.kind !== "workflow") continue;
    const child = await findFormerChild(state, childIdsOf(run, step.id, childTokensOf(step)));
    // The operator has deleted the child, which settles it.
    const inner = child === null ? [] : await uncertainPaths(state, child);
    paths.set(
      step.id,
      inner.map((path) => `${step.id}/${path}`),
    );
  }
  return paths;
}

async function uncertainPaths(state: StateManager, run: Run): Promise<readonly string[]> {
  const inChildren = await uncertainChildPaths(state, run);
  return uncertainUndosOf(run).flatMap(({ id }) => inChildren.get(id) ?? id);
}

/** Returns the uncertain steps for which the caller has not asked for a new key. */
export function uncheckedSteps(run: Run, from: readonly string[] | null): readonly Step[] {
  const named = new Set(from);
  return uncertainUndosOf(run).filter(({ id, definition }) => !named.has(id) && !named.has(definition.id));
}

/** @throws OrchestrationError if `mayTakeEffectTwice` has one of the steps, or a child workflow that contains it */
export function rejectRepeats(
  runId: string,
  unchecked: readonly Step[],
  inChildren: ChildPaths,
  mayTakeEffectTwice: readonly string[],
): void {
  const listed = new Set(mayTakeEffectTwice);
  const isListed = (path: string): boolean =>
    listed.has(path) || [...path.matchAll(/\//g)].some(({ index }) => listed.has(path.slice(0, index)));
  const steps = unchecked.map(({ id }) => id).filter((id) => (inChildren.get(id) ?? [id]).some(isListed));
  if (steps.length === 0) return;
  const more = steps.length > NAMED_MAX ? `, and ${steps.length - NAMED_MAX} more` : "";
  const why = `a step may have had its effect, and could repeat it with a new idempotency key: ${steps.slice(0, NAMED_MAX).join(", ")}${more}`;
  const message = `cannot re-run run ${runId}: ${why}; check the effect, reverse it if it happened, and ${ADVICE.from}`;
  throw Object.assign(new OrchestrationError("WORKFLOW_REFUSED", message), { reason: "UNCERTAIN", steps });
}
