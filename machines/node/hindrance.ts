/**
 * Why events cannot go on now.
 *
 * - `busy`: the target is there, and it or the way to it is slow.
 * - `silent`: nothing says whether it is there.
 * - `absent`: the tree knows the target, and knows that it takes no events now.
 */
export const HINDRANCE_KINDS = ["busy", "silent", "absent"] as const;
export type HindranceKind = (typeof HINDRANCE_KINDS)[number];

/** The end of a period in which a backlog of events was watched (`machines/events/trend.ts`). */
export interface PeriodEnd {
  readonly atMs: number;
  readonly hasShrunk: boolean;
}
