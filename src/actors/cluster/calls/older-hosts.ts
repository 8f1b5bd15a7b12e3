/**
 * Sends the requests that a host before 0.3.0 cannot serve, so that they fail with a clear error there.
 *
 * Such a host ignores fields that it does not know, and would list or delete too many actors. So a new variant of an
 * operation travels in an envelope, which that host rejects as malformed. The variant keeps the operation's name, so
 * that a rule of `authorize` for `delete` also covers `deleteMany`.
 */
import { WrongStateError } from "../../../base/errors.js";
import { codeOf, propertyOf } from "../../../base/mishaps.js";
import { tooOldMessage } from "../../../base/release.js";
import { createsReceiver } from "../../shard/messages/messages.js";
import type { MessageBatch } from "../../shard/ports.js";
import type { HostOperation } from "../messages.js";

/** The operation under whose name each variant travels. */
const VARIANTS = new Map<unknown, HostOperation>([
  ["resumeMatching", "resume"],
  ["deleteMatching", "delete"],
  ["createAndSend", "send"],
  ["deliver", "deliver"],
  ["list", "list"],
  ["count", "count"],
]);

export interface RemoteHost<Answer> {
  readonly path: string;
  call(operation: HostOperation, input: unknown): Promise<Answer>;
}

/** Calls a host in another process. @throws WrongStateError if its release is too old for the request */
export function callHost<Answer>(host: RemoteHost<Answer>, operation: HostOperation, input: unknown): Promise<Answer> {
  if (operation === "import" || operation === "history") return callNewOperation(host, operation, input);
  if (!needsEnvelope(operation, input)) return host.call(operation, input);
  return host.call(VARIANTS.get(operation) ?? operation, { variant: operation, input }).catch((error: unknown) => {
    throw codeOf(error) === "INVALID_INPUT" ? tooOld(host.path) : error;
  });
}

/** Returns the operation and the input that a received request stands for. */
export function openEnvelope(operation: HostOperation, input: unknown): readonly [HostOperation, unknown] {
  const variant = (input as { readonly variant?: HostOperation } | null | undefined)?.variant;
  const isEnvelope = variant !== undefined && VARIANTS.get(variant) === operation;
  return isEnvelope ? [variant, propertyOf(input, "input")] : [operation, input];
}

function needsEnvelope(operation: HostOperation, input: unknown): boolean {
  if (operation === "deliver") return hasCreation(input);
  if (operation !== "list" && operation !== "count") return VARIANTS.has(operation);
  return ["updatedSinceMs", "updatedBeforeMs"].some((name) => propertyOf(input, name) !== undefined);
}

function hasCreation(delivery: unknown): boolean {
  const { messages } = propertyOf(delivery, "batch") as MessageBatch;
  return messages.some(({ data }) => createsReceiver(data));
}

/** A node that has just stopped hosting the kind does not know the operation either, but it knows no other. */
async function callNewOperation<Answer>(
  host: RemoteHost<Answer>,
  operation: HostOperation,
  input: unknown,
): Promise<Answer> {
  try {
    return await host.call(operation, input);
  } catch (error) {
    if (codeOf(error) !== "UNKNOWN_COMMAND") throw error;
    await host.call("describe", { takesParts: true }).catch(() => Promise.reject(error as Error));
  }
  // The node may have begun to host the kind between the two calls.
  return await host.call(operation, input).catch((error: unknown) => {
    throw codeOf(error) === "UNKNOWN_COMMAND" ? tooOld(host.path) : error;
  });
}

function tooOld(path: string): WrongStateError {
  return new WrongStateError(tooOldMessage(`the host ${path}`));
}
