/** Values of users that travel later than they are handed over. */
import { decodePayload, encodePayload } from "../../protocol/payload.js";

/** As it is now, whatever its owner does with it afterwards. @throws UnsupportedPayloadError */
export function copyOf(field: string, value: unknown): unknown {
  return decodePayload(encodePayload(value, field), field);
}
