/**
 * `byId[150_000_000] = user` makes an array that is small in memory. But `map`, `slice`, a spread and the like visit each
 * of its holes, which blocks the process for seconds. Code that walks users' values goes by the items of such an array.
 */

/** The holes of a shorter array cost less than looking for them. */
const SPARSE_LENGTH_MIN = 1_024;

/** Whether the array is long, and has more holes than items. The cost follows its items, not its length. */
export function isSparse(values: readonly unknown[]): boolean {
  if (values.length < SPARSE_LENGTH_MIN || !values.includes(undefined)) return false;
  return Object.values(values).length * 2 < values.length;
}

/** As `values.map`, which also keeps holes, at a cost that follows the items. */
export function mapItems(values: readonly unknown[], map: (item: unknown) => unknown): unknown[] {
  if (!isSparse(values)) return values.map(map);
  const copy = holesOf(values.length);
  for (const [index, item] of Object.entries(values)) Reflect.set(copy, index, map(item));
  return copy;
}

/** Returns an array of one or more holes. `new Array(length)` would allocate millions of them. */
function holesOf(length: number): unknown[] {
  const holes: unknown[] = [];
  holes[length - 1] = undefined;
  Reflect.deleteProperty(holes, length - 1);
  return holes;
}
