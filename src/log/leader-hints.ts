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
  /** True if the processes of an older wire version are already known to have stopped. */
  readonly hasOutwaitedOlder: boolean;
  /** Called once if the candidate waits because the leader has an older wire version. */
  waitsForOlder(error: Error): void;
}

/** For a candidate that the root has chosen. The root has outwaited older processes, and knows nothing else of the log. */
export const CHOSEN_BY_ROOT: LeaderHints = {
  isLeaderHeard: () => false,
  isLastChoice: () => false,
  suspicionOf: () => null,
  hasOutwaitedOlder: true,
  waitsForOlder: () => {},
};

export interface HintedReader extends LogReader {
  readonly hints?: LeaderHints | undefined;
}
