/**
 * Wraps the variants of an operation for a host in another process.
 *
 * A variant travels under the operation's name, so that a rule of `authorize` for `delete` also covers `deleteMany`.
 * A host that does not know a variant rejects its envelope. It would ignore an unknown field, and so list or delete too
 * many actors.
 */
import { propertyOf } from "../../../base/mishaps.js";
import { createsReceiver } from "../../shard/messages/messages.js";
import type { MessageBatch } from "../../shard/ports.js";
import type { HostOperation } from "../messages.js";

/** The operation under whose name each variant travels. */
const VARIANTS = new Map<unknown, HostOperation>([
  ["resumeMatching", "resume"],
  ["deleteMatching", "delete"],
  ["createAndSend", "send"],
  ["deliver", "deliver"],
  ["emit", "deliver"],
  ["list", "list"],
  ["count", "count"],
]);

/** Returns the operation and the input to send for a request. */
export function toEnvelope(operation: HostOperation, input: unknown): readonly [HostOperation, unknown] {
  if (!needsEnvelope(operation, input)) return [operation, input];
  return [VARIANTS.get(operation) ?? operation, { variant: operation, input }];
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
