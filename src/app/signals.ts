import type { Node } from "../node/node.js";
import { stopOnSignals as stopNodeOnSignals, type StopOnSignalsOptions } from "../node/signals.js";
import { record } from "../option-checks.js";
import type { App } from "./api.js";

/** With the default `shutdownTimeoutMs`, a stop then fits into the 30 seconds that Kubernetes gives a pod. */
const BEFORE_TIMEOUT_MS = 10_000;

/**
 * Stops the application at SIGTERM or SIGINT. `before` runs first, for at most `beforeTimeoutMs` (10 seconds by
 * default): close your HTTP server there. Returns a function that stops listening.
 *
 * @throws InvalidOptionError
 */
export function stopOnSignals(app: App | Pick<Node, "stop" | "ended">, options: StopOnSignalsOptions = {}): () => void {
  const { beforeTimeoutMs = BEFORE_TIMEOUT_MS } = record("options", options);
  return stopNodeOnSignals(app, { ...options, beforeTimeoutMs });
}
