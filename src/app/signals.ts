import { InvalidOptionError } from "../base/errors.js";
import type { Node } from "../tree/node/node.js";
import {
  BEFORE_TIMEOUT_MS,
  stopOnSignals as stopNodeOnSignals,
  type StopOnSignalsOptions,
} from "../tree/node/signals.js";
import { record } from "../base/option-checks.js";
import type { App } from "./api.js";

export interface AppStopOnSignalsOptions extends StopOnSignalsOptions {
  /** Exits the process with code 1 if the application fails, so that your platform restarts it. @default false */
  readonly exitOnFailure?: boolean;
}

/**
 * Stops the application at SIGTERM or SIGINT. First `server` closes and `before` runs, for at most `beforeTimeoutMs`
 * (10 seconds by default). Returns a function that undoes this call.
 *
 * @throws InvalidOptionError
 */
export function stopOnSignals(
  app: App | Pick<Node, "stop" | "ended">,
  options: AppStopOnSignalsOptions = {},
): () => void {
  const { exitOnFailure = false, ...rest } = record("options", options);
  const { beforeTimeoutMs = BEFORE_TIMEOUT_MS } = rest;
  if (typeof exitOnFailure !== "boolean") throw new InvalidOptionError("exitOnFailure", exitOnFailure, "a boolean");
  const stopListening = stopNodeOnSignals(app, { ...rest, beforeTimeoutMs });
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
