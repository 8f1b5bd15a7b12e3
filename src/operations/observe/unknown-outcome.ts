/** An operator who takes a timeout for a failure repeats an action that may have succeeded, so the two get different errors. */
import { codeOf, textOf } from "../../base/mishaps.js";

/** An action was sent, and no answer says what became of it. It has the `code` of the error that ended the wait. */
export class UnknownOutcomeError extends Error {
  override readonly name = "UnknownOutcomeError";
  readonly code: string;

  constructor(action: string, cause: unknown) {
    super(`the outcome of ${action} is unknown, and it may still take effect: ${unconfirmed(textOf(cause))}`, {
      cause,
    });
    this.code = codeOf(cause);
  }
}

/** Rewords the message of a `WaitTimeoutError`, which speaks of a wait, so that it claims nothing about a change. */
export function unconfirmed(message: string): string {
  return message.replaceAll(" did not happen within ", " did not come within ");
}
