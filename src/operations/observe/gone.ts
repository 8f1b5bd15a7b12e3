/** Tells a thing that does not exist from one that cannot be read at present. A page keeps showing only the latter. */
import { RequestRefusedError } from "../../base/errors.js";
import { codeOf } from "../../base/mishaps.js";

const CODES: ReadonlySet<string> = new Set([
  "ACTOR_NOT_FOUND",
  "WORKFLOW_NOT_FOUND",
  "UNKNOWN_TASK",
  "UNKNOWN_GROUP",
  "UNKNOWN_SCHEDULE",
  "UNKNOWN_BARRIER",
]);

export function isGone(error: unknown): boolean {
  return CODES.has(error instanceof RequestRefusedError ? error.reason : codeOf(error));
}
