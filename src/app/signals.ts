import { InvalidOptionError } from "../base/errors.js";
import type { Node } from "../node-api/node.js";
import {
  BEFORE_TIMEOUT_MS,
  listenForSignals,
  stopOnSignals as stopNodeOnSignals,
  type StopOnSignalsOptions,
} from "../nodes/signals.js";
import { record } from "../base/option-checks.js";
import type { App } from "./api.js";

export interface AppStopOnSignalsOptions extends StopOnSignalsOptions {
  /**
   * If the application fails, `true` exits the process at once, and `false` leaves the process and its exit code alone.
   * @default exits with code 1 within five seconds
   */
  readonly exitOnFailure?: boolean;
}

/**
 * Stops the application at SIGTERM or SIGINT. First `server` closes and `before` runs, for at most `beforeTimeoutMs`
 * (10 seconds by default). If the application fails, the process gets five seconds to clean up and exits with code 1, so
 * that your platform restarts it. Returns a function that undoes this call.
 *
 * @throws InvalidOptionError
 */
export function stopOnSignals(
  app: App | Pick<Node, "stop" | "ended">,
  options: AppStopOnSignalsOptions = {},
): () => void {
  const { exitOnFailure, ...rest } = record("options", options);
  const { beforeTimeoutMs = BEFORE_TIMEOUT_MS } = rest;
  if (exitOnFailure === undefined) return stopNodeOnSignals(app, { ...rest, beforeTimeoutMs });
  if (typeof exitOnFailure !== "boolean") throw new InvalidOptionError("exitOnFailure", exitOnFailure, "a boolean");
  const stopListening = listenForSignals(app, { ...rest, beforeTimeoutMs });
  let isUndone = false;
  const finish = (reason: string): void => {
    if (isUndone) return;
    if (exitOnFailure && reason === "failed") process.exit(1);
  };
  void app.ended.then(finish);
  return () => {
    isUndone = true;
    stopListening();
  };
}
