/** When the callers of a pool pass over a failing member. It travels in tickets. */

export interface SpareOptions {
  /** Calls in a row that fail before the member is spared. @default 5 */
  readonly afterFailures: number;
  /** How long it is spared, milliseconds. If its next call then fails, it is spared again at once. @default 10_000 */
  readonly forMs: number;
}
