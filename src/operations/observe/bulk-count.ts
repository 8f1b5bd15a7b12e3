/** How many items a bulk action would change now. Its dialog shows that before the operator confirms. */
export interface BulkCount {
  readonly total: number;
  /** Present if `total` is only a limit, because there were too many items to look at each. */
  readonly bound?: "at least" | "up to";
  /** How many further items match the filter, and would be skipped. */
  readonly skipped?: number;
}
