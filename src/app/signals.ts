import { InvalidOptionError } from "../base/errors.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import { liveAnswers } from "../actors/directory/live-protocol.js";
import type { Node } from "../tree/node/node.js";
import { stopOnSignals as stopNodeOnSignals, type StopOnSignalsOptions } from "../tree/node/signals.js";
import { callable, record } from "../base/option-checks.js";
import type { App } from "./api.js";
import { type HttpServer, ServerCloser } from "./server-closer.js";

export interface AppStopOnSignalsOptions extends StopOnSignalsOptions {
  /**
   * An HTTP server that closes before the application stops, alongside `before`. Requests in flight are answered; idle
   * connections and the streams of the dashboard and the gateway end. It also closes if the application ends otherwise.
   * In a replica with live actors, WebSockets stay open until their actors end. @default none
   */
  readonly server?: HttpServer;
  /** Exits the process with code 1 if the application fails, so that your platform restarts it. @default false */
  readonly exitOnFailure?: boolean;
}

/** With the default `shutdownTimeoutMs`, a stop then fits into the 30 seconds that Kubernetes gives a pod. */
const BEFORE_TIMEOUT_MS = 10_000;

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
  const { server, exitOnFailure = false, before = () => {}, ...rest } = record("options", options);
  const { beforeTimeoutMs = BEFORE_TIMEOUT_MS } = rest;
  callable("before", before);
  if (typeof exitOnFailure !== "boolean") throw new InvalidOptionError("exitOnFailure", exitOnFailure, "a boolean");
  const closer = server === undefined ? undefined : new ServerCloser(server);
  const prepare = async (): Promise<void> => {
    const closed = usesLiveActors(app) ? closer?.closeRequests() : closer?.close();
    try {
      await before();
    } finally {
      await closed;
    }
  };
  const stopListening = stopNodeOnSignals(app, { ...rest, before: prepare, beforeTimeoutMs });
  const stopTracking = closer?.track();
  let isUndone = false;
  const finish = (reason: string): void => {
    if (isUndone) return;
    closer?.destroy();
    if (exitOnFailure && reason === "failed") process.exit(1);
  };
  void app.ended.then(finish);
  return () => {
    isUndone = true;
    stopListening();
    stopTracking?.();
  };
}

/** Live actors close their sockets during the application's stop, which therefore must not wait for those sockets. */
function usesLiveActors(app: object): boolean {
  const core = coreOf("node" in app ? (app as App).node : app);
  return core !== undefined && liveAnswers.has(core);
}
