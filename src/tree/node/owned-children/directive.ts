/** Asks the user what is to follow when a child has failed. */
import type { FailureDirective, SupervisedFailure } from "../../../../machines/supervision/supervision.js";
import { InvalidOptionError } from "../../../base/errors.js";
import { callUser, type Complain } from "../../../base/mishaps.js";
import type { OwnedChildSpec } from "../options/child-options.js";

const DIRECTIVES: ReadonlySet<unknown> = new Set<FailureDirective>(["restart", "stop", "escalate"]);

/** The usual rules hold where the user has no opinion, and where asking goes wrong, which is complained of. */
export function directiveFor(
  { id, onFailure }: Pick<OwnedChildSpec, "id" | "onFailure">,
  { kind, reason, code = "", details, attempt }: SupervisedFailure,
  complain: Complain,
): FailureDirective {
  if (onFailure === undefined) return "restart";
  let answer: unknown;
  callUser(() => (answer = onFailure({ id, kind, reason, code, details, attempt })), undefined, complain);
  if (DIRECTIVES.has(answer)) return answer as FailureDirective;
  if (answer !== undefined) complain(new InvalidOptionError("what it returns", answer, "restart, stop or escalate"));
  return "restart";
}
