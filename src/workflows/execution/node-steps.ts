/**
 * Runs an attempt as a call to a node.
 *
 * The call may wait in the node's queue, so `serveSteps` measures `timeoutMs` itself, from the executor's start. For a
 * node that does not, the orchestrator measures it from the call.
 */
import type { AttemptOutcome } from "../../../machines/workflows/attempts.js";
import { sleep, sleepForLimit } from "../../base/async/sleep.js";
import { CommandError } from "../../base/errors.js";
import { codeOf } from "../../base/mishaps.js";
import type { Endpoint } from "../../node-api/node.js";
import { shutdownMsOf } from "../../tree/node/core/services.js";
import type { Meta } from "../../tree/protocol/messages.js";
import type { HandoffMessage } from "../handoff/schema.js";
import { stepsContract, stepTimeoutsContract } from "./agents.js";
import type { Attempt } from "./attempt.js";
import { timedOut } from "./executor.js";
import { sendHandoff } from "./large-context.js";
import { notDelivered, readAnswer, reportProgress } from "./remote.js";

/** A call needs a deadline; the step's own timeouts end it earlier. */
const CALL_MS = 2_000_000_000;

export async function runAtNode(node: Endpoint, attempt: Attempt, meta: Meta | null): Promise<AttemptOutcome> {
  const { timeoutMs } = attempt.assignment.step;
  if (timeoutMs === undefined) return call(node, attempt, meta, attempt.signal);
  const over = new AbortController();
  attempt.signal.addEventListener("abort", () => over.abort(attempt.signal.reason), { once: true });
  const answer = call(node, attempt, meta, over.signal);
  const expiry = async (): Promise<AttemptOutcome> => {
    await sleepForLimit(node.clock, timeoutMs, over.signal);
    if (over.signal.aborted || (await measuresTimeouts(node, attempt, over.signal))) return answer;
    return timedOut(attempt.assignment.stepId, timeoutMs);
  };
  try {
    return await Promise.race([answer, expiry()]);
  } finally {
    over.abort();
  }
}

async function call(node: Endpoint, attempt: Attempt, meta: Meta | null, signal: AbortSignal): Promise<AttemptOutcome> {
  const onProgress = (value: unknown): void => reportProgress(attempt, value);
  const options = {
    timeoutMs: CALL_MS,
    signal,
    onOverload: "wait",
    onProgress,
    ...(meta !== null && { meta }),
  } as const;
  const send = async (message: object): Promise<AttemptOutcome> =>
    readAnswer(
      attempt,
      await node.call(attempt.assignment.step.node ?? "", stepsContract.run, message as HandoffMessage, options),
    );
  try {
    return await sendHandoff(node, attempt, send);
  } catch (error) {
    const isLost = error instanceof CommandError && error.status !== "notStarted" && error.status !== "failed";
    return isLost ? { status: "lost", reason: error.message } : notDelivered(attempt, error);
  }
}

/** A stopping node may refuse the question while it finishes the step, so the step gets the time of a stop. */
async function measuresTimeouts(node: Endpoint, { assignment }: Attempt, signal: AbortSignal): Promise<boolean> {
  const options = { timeoutMs: CALL_MS, signal, onOverload: "wait" } as const;
  try {
    return await node.call(assignment.step.node ?? "", stepTimeoutsContract.areMeasured, null, options);
  } catch (error) {
    if (codeOf(error) === "DRAINING") await sleep(node.clock, shutdownMsOf(node), signal);
    return signal.aborted; // then the step's own answer counts
  }
}
