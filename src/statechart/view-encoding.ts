/** Encodes the view of a running machine. A copy as plain data costs more than the encoding, so little is copied. */
import { isPlainPrototype } from "../base/realms.js";
import { PayloadEncoder } from "../tree/protocol/payloads/payload-encoder.js";
import { encodeKept } from "../tree/protocol/payloads/payload.js";
import { asPlainData, isActorRef } from "./plain-context.js";
import type { MachineView } from "./view.js";

const encoder = new PayloadEncoder();

/**
 * Encodes each actor as `{ id }`, and each error as `{ name, message, code }`. The bytes may be part of a larger buffer.
 *
 * @throws UnsupportedPayloadError
 */
export function encodePlainView(view: MachineView): Uint8Array {
  const direct = encoder.encode(view);
  if (direct instanceof Uint8Array) return direct;
  const partly = isRecord(view.context) && encoder.encode({ ...view, context: withPlainFields(view.context) });
  return partly instanceof Uint8Array ? partly : encodeKept(asPlainData(view), "view");
}

/** Copies the fields that are not plain data, so that a large table beside an actor or an error is not copied. */
function withPlainFields(context: Record<string, unknown>): Record<string, unknown> {
  const fields = { ...context };
  for (const [name, value] of Object.entries(fields)) if (!isPlain(value)) fields[name] = asPlainData(value);
  return fields;
}

function isRecord(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  return isPlainPrototype(Object.getPrototypeOf(value)) && !isActorRef(value);
}

function isPlain(value: unknown): boolean {
  return typeof value !== "object" || encoder.encode(value) instanceof Uint8Array;
}
