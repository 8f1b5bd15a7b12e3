/** Cuts lists to what one message carries. */
import { encodePayload } from "../../tree/protocol/payloads/payload.js";

/** The head of a list in a payload. */
const LIST_BYTES = 8;

/** The items that have room in so many bytes; earlier ones go first. */
export function fitting<Item>(items: readonly Item[], maxBytes: number): Item[] {
  let roomBytes = maxBytes - LIST_BYTES;
  return items.filter((item) => {
    const { length } = encodePayload(item, "result");
    if (length > roomBytes) return false;
    roomBytes -= length;
    return true;
  });
}

/** As `fitting`; later ones go first. */
export function fittingLast<Item>(items: readonly Item[], maxBytes: number): Item[] {
  return fitting(items.toReversed(), maxBytes).toReversed();
}
