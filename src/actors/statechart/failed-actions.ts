/** Logs the error of a durable actor's action or listener, which fails no step. */
import type { Logger } from "../../base/logging/logger.js";
import { toError } from "../../base/mishaps.js";
import { crashLine } from "../../tree/node/core/crash-text.js";

export function logFailedAction(
  logger: Logger,
  { kind, id }: { readonly kind: string; readonly id: string },
  action: string,
  thrown: unknown,
): void {
  const fields = { event: "actor.actionFailed", kind, id, action, err: toError(thrown) };
  logger.error(...crashLine(fields, "an action failed after its step was committed", thrown));
}
