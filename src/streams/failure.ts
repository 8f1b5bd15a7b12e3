/** How the failure of a stream's handler travels to its caller. */
import type { CommandErrorCode } from "../base/errors.js";
import { textOf } from "../base/mishaps.js";
import { isBytes } from "../base/realms.js";
import { type Outcome, uncompleted, withFittingDetails } from "../tree/calls/call.js";
import { decodeOrNull, encodePayload, UNDEFINED_PAYLOAD } from "../tree/protocol/payloads/payload.js";

type Failure = Omit<Outcome, "output" | "direct">;

export function encodeFailure(outcome: Outcome, bytesMax: number): Uint8Array {
  const { status, code, message, handlerCode, retryable, details } = withFittingDetails(outcome, bytesMax);
  return encodePayload({ status, code, message, handlerCode, retryable, details } satisfies Failure, "failure");
}

/** The handler has begun, so no failure of a stream means that it has had no effect. */
export function decodeFailure(bytes: Uint8Array): Outcome {
  const { status, code, message, handlerCode, retryable, details } = (decodeOrNull(bytes) ?? {}) as Partial<Failure>;
  return uncompleted(status === "unknown" ? status : "failed", textOf(code) as CommandErrorCode, textOf(message), {
    handlerCode: textOf(handlerCode ?? ""),
    retryable: retryable === true,
    details: isBytes(details) ? details : UNDEFINED_PAYLOAD,
  });
}

export function lost(why: string): Outcome {
  return uncompleted("unknown", "EXECUTOR_LOST", why);
}
