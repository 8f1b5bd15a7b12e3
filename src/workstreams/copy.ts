/** Values of users that travel later than they are handed over. */
import { UnsupportedPayloadError } from "../base/errors.js";
import { decodePayload, encodePayload } from "../tree/protocol/payloads/payload.js";
import { isBytes, isDate } from "../base/realms.js";

/** Less than a payload may have: requests, records and answers each put levels of their own around a value. */
const VALUE_DEPTH_MAX = 100;

/** As it is now, whatever its owner does with it afterwards. @throws UnsupportedPayloadError */
export function copyOf(field: string, value: unknown): unknown {
  const copy = decodePayload(encodePayload(value, field), field);
  if (!isDeeper(copy, VALUE_DEPTH_MAX)) return copy;
  throw new UnsupportedPayloadError(field, `is nested deeper than ${VALUE_DEPTH_MAX} levels`);
}

function isDeeper(value: unknown, levels: number): boolean {
  if (typeof value !== "object" || value === null || isBytes(value) || isDate(value)) return false;
  return levels === 0 || Object.values(value).some((part) => isDeeper(part, levels - 1));
}
