/** When a member of a pool that keeps failing is spared: a circuit breaker for each, like Envoy's outlier detection. */

export interface SpareOptions {
  /** Calls in a row that fail before the member is spared. @default 5 */
  readonly afterFailures: number;
  /** How long it is spared, milliseconds. If its next call then fails, it is spared again at once. @default 10_000 */
  readonly forMs: number;
}

export interface Sparable {
  /** Calls that failed since the last one that did not. */
  readonly failures: number;
  readonly isSpared: boolean;
}

/** At most half of the ready members are spared: when more fail, the cause is likely one that all have. */
export function isToSpare(member: Sparable, ready: readonly Sparable[], { afterFailures }: SpareOptions): boolean {
  if (member.isSpared || member.failures < afterFailures) return false;
  return 2 * (ready.filter(({ isSpared }) => isSpared).length + 1) <= ready.length;
}
