/** Waiting for a node's state. */
import type { CoordinationState } from "../../../machines/node/coordination.js";
import type { WaitOptions } from "../../base/async/deadline.js";
import { InvalidOptionError, NodeEndedError, WaitTimeoutError } from "../../base/errors.js";
import { abortSignal, delay } from "../../base/option-checks.js";
import { STATES } from "../protocol/messages.js";
import { onAbort } from "../../base/shared-listeners.js";
import { obstaclesOf } from "./obstacles.js";
import type { NodeRuntime } from "./runtime.js";

export type { WaitOptions };

const START_WARNING_MS = 3_000;

/** @throws WaitTimeoutError, NodeEndedError, the signal's reason, all by rejection; InvalidOptionError */
export async function untilState(
  runtime: NodeRuntime,
  state: CoordinationState,
  { signal, timeoutMs }: WaitOptions,
): Promise<void> {
  const { core, coordinator } = runtime;
  const { path, emitter } = core;
  const { clock } = core.options;
  if (!STATES.includes(state)) throw new InvalidOptionError("state", state, `one of ${STATES.join(", ")}`);
  if (signal !== undefined) abortSignal("signal", signal);
  const limitMs = timeoutMs === undefined ? null : delay("timeoutMs", timeoutMs);
  return new Promise((resolve, reject) => {
    if (signal?.aborted === true) return reject(signal.reason as Error);
    runtime.settleCounts();
    if (coordinator.state === state) return resolve();
    if (runtime.phase === "ended") return reject(new NodeEndedError(path, "it cannot reach a state"));
    const settle = (act: () => void): void => {
      for (const undo of undos) undo();
      act();
    };
    const abort = (): void => settle(() => reject(signal?.reason as Error));
    const expire = (): void => settle(() => reject(timedOut(runtime, state, limitMs ?? 0)));
    const timer = limitMs === null ? null : clock.setTimeout(expire, limitMs);
    const undos = [
      emitter.on("state.changed", (change) => change.state === state && settle(resolve)),
      emitter.on("node.ended", ({ reason }) => settle(() => reject(new NodeEndedError(path, reason)))),
      signal === undefined ? () => {} : onAbort(signal, abort),
      () => timer !== null && clock.clearTimeout(timer),
      limitMs === null && runtime.phase === "created" ? warnUnlessStarted(runtime, state) : () => {},
    ];
  });
}

/** A wait may begin before the start, but without one it would never end. Returns a function that cancels the warning. */
function warnUnlessStarted(runtime: NodeRuntime, state: CoordinationState): () => void {
  const { core } = runtime;
  return core.wait(() => {
    if (runtime.phase !== "created") return;
    const message = `until("${state}") waits for a node that was not started; call start() on ${core.path}`;
    core.log.warn({ event: "node.notStarted", path: core.path }, message);
  }, START_WARNING_MS);
}

function timedOut(runtime: NodeRuntime, state: CoordinationState, timeoutMs: number): WaitTimeoutError {
  const error = new WaitTimeoutError(`${runtime.core.path} ${state}`, timeoutMs, obstaclesOf(runtime));
  if ((runtime.uplink?.announcer.refusal ?? "") !== "") return Object.assign(error, { reason: "REFUSED" });
  const isUnanswered = runtime.isStarted && runtime.uplink?.isUnanswered === true;
  return isUnanswered ? Object.assign(error, { reason: "NEVER_ANSWERED" }) : error;
}
