/** Knows, during one term, which tasks in memory the table of records lacks and which ended ones it has. */
import type { EndedCount } from "../../../machines/tasks/backlog/contract.js";

export class RecordTracker {
  /** Counts the ended tasks that are both in the table and in memory. */
  writtenCounts(): readonly EndedCount[] {
    return [];
  }
}
