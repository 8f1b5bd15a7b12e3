/** Tells an operator which steps of a run may take effect twice if the run is retried, and which keep their keys. */
import { ignoring } from "../../../base/mishaps.js";
import type { Workflows } from "../../../workflows/api.js";
import type { RerunDifference } from "../../../../machines/workflows/rewind.js";
import { uncertainStepsIn } from "../../../workflows/uncertain-reruns.js";
import { present } from "../params.js";
import { counted } from "../words.js";

const WARNED_MAX = 100;

type From = readonly string[] | undefined;

export interface RetryWarning {
  /** Names the steps that may take effect twice, or is "". */
  readonly warning: string;
  /** What the same retry does with `keepKeys`, or "" if that makes no difference. */
  readonly withKeptKeys: string;
  /** Present if the retry is rejected unless it names these steps, whose effects the operator must check first. */
  readonly toCheck?: readonly string[];
}

/** Returns the warning for a retry that has not been made yet. */
export async function retryWarning(flows: Workflows, id: string, step?: string): Promise<RetryWarning> {
  const from = step === undefined ? undefined : [step];
  const uncertain = await stepsToCheck(flows, id, from);
  if (uncertain.length === 0) return keyWarning(flows, id, from);
  const toCheck = [...(from ?? []), ...uncertain];
  const { warning } = await keyWarning(flows, id, toCheck);
  const kept = await previewOf(flows, id, from, true);
  return { warning: warning || twiceWarning(uncertain), withKeptKeys: keyNotices(kept).join("; "), toCheck };
}

/** Returns the uncertain steps for which a retry would be rejected. */
export function stepsToCheck(flows: Workflows, id: string, from?: From): Promise<readonly string[]> {
  return flows.rerun(id, { ...present({ from }), dryRun: true, force: true }).then(
    () => [],
    (error: unknown) => uncertainStepsIn(error) ?? [],
  );
}

async function previewOf(
  flows: Workflows,
  id: string,
  from: From,
  keepKeys: boolean,
): Promise<Partial<RerunDifference>> {
  const options = { ...present({ from }), dryRun: true, force: true, keepKeys };
  return (await flows.rerun(id, options).catch(ignoring("WORKFLOW_REFUSED"))) ?? {};
}

async function keyWarning(flows: Workflows, id: string, from: From): Promise<RetryWarning> {
  const plain = await previewOf(flows, id, from, false);
  const warning = twiceWarning(plain.mayTakeEffectTwice);
  if (warning === "") return { warning, withKeptKeys: "" };
  const keeping = await previewOf(flows, id, from, true);
  const keptAnyway = new Set(plain.keptKeys);
  const keepsMore = keeping.keptKeys?.some((step) => !keptAnyway.has(step)) === true;
  const repeatsFewer = twiceWarning(keeping.mayTakeEffectTwice) !== warning;
  return { warning, withKeptKeys: keepsMore || repeatsFewer ? keyNotices(keeping).join("; ") : "" };
}

/** Returns a sentence for each of a retry's two lists that has steps. */
export function keyNotices({ mayTakeEffectTwice, keptKeys = [] }: Partial<RerunDifference>): readonly string[] {
  const kept = `the idempotency key is kept for ${counted(keptKeys.length, "step")}: ${listed(keptKeys)}`;
  return [twiceWarning(mayTakeEffectTwice), keptKeys.length === 0 ? "" : kept].filter(Boolean);
}

/** Warns of the steps that a retry may repeat with a new idempotency key. Returns "" if there are none. */
function twiceWarning(steps: readonly string[] = []): string {
  return steps.length === 0 ? "" : `${counted(steps.length, "step")} may take effect twice: ${listed(steps)}`;
}

function listed(steps: readonly string[]): string {
  const more = steps.length > WARNED_MAX ? `, and ${steps.length - WARNED_MAX} more` : "";
  return `${steps.slice(0, WARNED_MAX).join(", ")}${more}`;
}
