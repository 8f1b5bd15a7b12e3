/** What a service answered, or why it refused. */
import type { Cycle } from "../../../machines/locks/deadlock.js";
import { DeadlockError, RequestRefusedError } from "../../base/errors.js";
import type { Outcome } from "../host/host-contract.js";

/** Its type follows from the request. @throws DeadlockError, RequestRefusedError */
export function answerOf(outcome: Outcome): unknown {
  if (outcome.status === "answered") return outcome.answer;
  const { refusal } = outcome;
  if (refusal.code !== "DEADLOCK") throw new RequestRefusedError(refusal);
  throw new DeadlockError(refusal.message, (refusal.details as { readonly cycle: Cycle }).cycle);
}
