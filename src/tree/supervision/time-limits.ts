/** The time limits that a child's supervisors put on everything below that child. They only serve to warn. */

export interface TimeLimit {
  /** The option and its owner, as a message names them: `shutdown of shop.workers`. */
  readonly name: string;
  readonly ms: number;
}

/** By the option of a child that they cut short. The nearest supervisor's limit comes first. */
export interface TimeLimits {
  readonly shutdown: readonly TimeLimit[];
  readonly startTimeoutMs: readonly TimeLimit[];
}
