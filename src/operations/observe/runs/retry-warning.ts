/** Tells an operator which steps of a run may take effect twice if the run is retried, and which keep their keys. */
import { ignoring } from "../../../base/mishaps.js";
import type { Workflows } from "../../../workflows/api.js";
import type { RerunDifference } from "../../../../machines/workflows/rewind.js";
import { present } from "../params.js";
import { counted } from "../words.js";

const WARNED_MAX = 100;

export interface RetryWarning {
  /** Names the steps that may take effect twice, or is "". */
  readonly warning: string;
  /** What the same retry does with `keepKeys`, or "" if that makes no difference. */
  readonly withKeptKeys: string;
}

/** Returns the warning for a retry that has not been made yet. */
export async function retryWarning(flows: Workflows, id: string, from?: string): Promise<RetryWarning> {
  const preview = async (keepKeys: boolean): Promise<Partial<RerunDifference>> => {
    const options = { ...present({ from }), dryRun: true, force: true, keepKeys };
    return (await flows.rerun(id, options).catch(ignoring("WORKFLOW_REFUSED"))) ?? {};
  };
  const plain = await preview(false);
  const warning = twiceWarning(plain.mayTakeEffectTwice);
  if (warning === "") return { warning, withKeptKeys: "" };
  const keeping = await preview(true);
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
