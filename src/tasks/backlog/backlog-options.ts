/** The options of the backlog. They are apart from it so that `startApp` can check them without loading PostgreSQL's code. */

/** Limits how much of the task queue the root keeps in memory. */
export interface BacklogOptions {
  /** How many waiting tasks of one type, priority and `needs` the root keeps in memory. Their fair keys share this window. @default 3_000 */
  readonly windowSize?: number;
  /** How many bytes of inputs the root keeps in memory for one type, priority and `needs`. @default 4_194_304 */
  readonly windowBytes?: number;
  /** How many combinations of `fairKey` and limits of one type take turns. Further ones wait in order. @default 10_000 */
  readonly keysMax?: number;
}

export const BACKLOG_OPTIONS = ["windowSize", "windowBytes", "keysMax"] as const;
