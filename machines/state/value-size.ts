/** Rejects a huge value before anything copies or encodes it. */

/** Deeper than any encoder accepts. The encoder reports such a value, which is usually a cycle. */
const SIZED_DEPTH_MAX = 256;

type IsSkipped = (part: object) => boolean;

/**
 * Whether a value certainly takes more than `bytesMax` as JSON or as a payload.
 *
 * It counts a lower bound and stops at the limit, so its cost depends on the limit and not on the value, even if the
 * value refers to one object millions of times. A value that passes still needs an exact check once it is encoded.
 * `isSkipped` names the objects that the caller will replace.
 */
export function exceedsBytes(value: unknown, bytesMax: number, isSkipped?: IsSkipped): boolean {
  return bytesLeft(value, bytesMax, 0, isSkipped) < 0;
}

/** Returns NaN for a value that is nested too deeply, which ends the walk without a verdict. */
function bytesLeft(value: unknown, budget: number, depth: number, isSkipped: IsSkipped | undefined): number {
  if (typeof value === "string") return budget - 1 - value.length;
  if (typeof value !== "object" || value === null) return budget - 1;
  if (ArrayBuffer.isView(value)) return budget - 1 - value.byteLength;
  if (depth > SIZED_DEPTH_MAX) return Number.NaN;
  let left = budget - 1;
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length && left >= 0; index += 1)
      left = bytesLeft(value[index], left, depth + 1, isSkipped);
    return left;
  }
  if (isSkipped?.(value) === true) return left;
  for (const key of Object.keys(value)) {
    if (!(left >= 0)) break;
    const field = (value as Readonly<Record<string, unknown>>)[key];
    if (field !== undefined) left = bytesLeft(field, left - key.length, depth + 1, isSkipped);
  }
  return left;
}
