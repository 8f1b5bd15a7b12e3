/** Tells an operator which steps of a run may take effect twice if the run is retried. */
import { ignoring } from "../../base/mishaps.js";
import type { Workflows } from "../../workflows/api.js";
import { present } from "./params.js";
import { counted } from "./words.js";

const WARNED_MAX = 100;

/** Returns the warning for a retry that has not been made yet, or "". */
export async function retryWarning(flows: Workflows, id: string, from?: string): Promise<string> {
  const options = { ...present({ from }), dryRun: true, force: true };
  const difference = await flows.rerun(id, options).catch(ignoring("WORKFLOW_REFUSED"));
  return twiceWarning(difference?.mayTakeEffectTwice);
}

/** Warns of the steps that a retry may repeat with a new idempotency key. Returns "" if there are none. */
export function twiceWarning(steps: readonly string[] = []): string {
  if (steps.length === 0) return "";
  const more = steps.length > WARNED_MAX ? `, and ${steps.length - WARNED_MAX} more` : "";
  return `${counted(steps.length, "step")} may take effect twice: ${steps.slice(0, WARNED_MAX).join(", ")}${more}`;
}
