/** What a candidate knows from outside its log, about the leader and about itself. */
import type { LogReader } from "./log.js";

export interface LeaderHints {
  /**
   * A backend that polls needs fewer reads while the leader is heard. The source of the hints must call `checkLog` when
   * the leader announces its end.
   */
  isLeaderHeard(): boolean;
  /** While this returns true, the candidate leads only if no other candidate claims the log. */
  isLastChoice(): boolean;
  /**
   * Returns the `silenceMs` of the candidate with this id if it has probably died, and else null. A suspected leader is
   * replaced at once. The next term then begins before `isSure` is true, so suspect only leaders that act through the
   * log alone. The source of the hints must call `checkLog` at each new suspicion.
   */
  suspicionOf(id: string): number | null;
}

export interface HintedReader extends LogReader {
  readonly hints?: LeaderHints | undefined;
}
