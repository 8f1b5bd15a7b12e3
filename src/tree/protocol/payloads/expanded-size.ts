/** Detects values that are small in memory but huge when written out, such as `a = [a, a]` repeated forty times. */
import { isBytes } from "../../../base/realms.js";
import { isSparse } from "../../../base/sparse-arrays.js";
import { DEPTH_MAX } from "../well-formed.js";

/** What repeated objects may add: the largest message that a NATS server can be set to carry. */
const REPEATED_BYTES_MAX = 64 * 2 ** 20;
/** Strings have no identity, so their repetition shows only in the total. */
const TOTAL_BYTES_MAX = 2 ** 30;

/** Visits each distinct object once. Cycles and excessive depth are left for the encoder to report. */
export function expandsTooFar(value: unknown): boolean {
  const sizes = new Map<object, number>();
  let repeatedBytes = 0;
  const sizeOf = (part: unknown, depth: number): number => {
    if (typeof part === "string") return 1 + part.length;
    if (typeof part !== "object" || part === null || depth > DEPTH_MAX) return 1;
    const known = sizes.get(part);
    repeatedBytes += known ?? 0;
    if (known !== undefined) return known;
    sizes.set(part, 0);
    let size = 1;
    if (isBytes(part)) size += part.length;
    else if (Array.isArray(part) && !isSparse(part))
      size += part.reduce((sum: number, item) => sum + sizeOf(item, depth + 1), 0);
    else for (const [key, item] of Object.entries(part)) size += key.length + sizeOf(item, depth + 1);
    sizes.set(part, size);
    return size;
  };
  return typeof value === "object" && (sizeOf(value, 0) > TOTAL_BYTES_MAX || repeatedBytes > REPEATED_BYTES_MAX);
}
