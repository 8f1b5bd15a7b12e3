/** What the option `confine` returns for a child. */

/** Each list has exact names, or prefixes that end in `*`. Whatever no list covers is rejected as `FORBIDDEN`. */
export interface Grant {
  /** The keys of the store, the locks, and the ids and keys of tasks and workers that the child may use. @default [] */
  readonly owns?: readonly string[];
  /** Further keys of the store that the child may read and watch. @default [] */
  readonly reads?: readonly string[];
  /** The task types that the child may create. @default [] */
  readonly creates?: readonly string[];
  /** The task types that the child's workers may take. @default [] */
  readonly works?: readonly string[];
  /** The paths that the child may call. @default [] */
  readonly calls?: readonly string[];
  /** The names of the ancestors' handlers that the child may request. @default [] */
  readonly requests?: readonly string[];
  /** How many keys the child may have. The same limit applies to its locks, workers and unfinished tasks. @default 1_000 */
  readonly itemsMax?: number;
  /** The total size of the child's keys with their values. The same limit applies to the other three. @default 1_048_576 */
  readonly bytesMax?: number;
  /** How many of the child's calls and requests may be in flight. Further ones wait in its own queue. @default 32 */
  readonly callsMax?: number;
}
