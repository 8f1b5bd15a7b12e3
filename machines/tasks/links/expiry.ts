/**
 * Expires an original that an outage has kept from the other queue.
 *
 * Head office assigns tasks to a link until its lease ends, and cannot know which of them have arrived (LNK1). The site
 * knows that, but its clock may be wrong. So if an assignment looks overdue, the link asks before it makes the copy.
 * It asks the site's own queue in the same way about a task that goes up.
 *
 * LNK5. A linked original expires only under its link's present claim, and only if it cannot have had a copy, unless
 *       head office was restored to a time before that copy was released.
 */
import { spokenDuration } from "../../state/spoken-duration.js";
import type { Board } from "../board.js";
import { endEarly } from "../ends.js";
import type { RequestOf, TaskOutcome } from "../requests.js";
import { CROSSING_MS } from "./overdue.js";
import { linkedRowOf } from "./tables.js";

export interface UncopiedTask {
  readonly waitMs: number;
  /** Since it was due. */
  readonly waitedMs: number;
  /** Since it was created. */
  readonly ageMs: number;
  readonly linkAgeMs: number;
}

/** A site whose link is newer than the task may have lost the copy in a wipe or a restore, so it runs the task. */
export function judgeWait({ waitMs, waitedMs, ageMs, linkAgeMs }: UncopiedTask): "inTime" | "mayHaveRun" | "expired" {
  if (waitedMs <= waitMs + CROSSING_MS) return "inTime";
  return linkAgeMs > ageMs ? "expired" : "mayHaveRun";
}

export function expireIfOverdue(board: Board, { token, linkAgeMs }: RequestOf<"link.expire">): TaskOutcome {
  const claim = board.claim(board.asker.lease, token);
  if (claim === undefined || claim.isVoid) return { type: "claim.void" }; // LNK5
  const task = board.task(claim.task);
  const { id, waitMs, createdMs } = task;
  const row = linkedRowOf(board, task);
  const { attempts, dueMs } = board.stand(id);
  // After a failure at another worker, `dueMs` is not the start of the present wait.
  if (waitMs === null || row?.token !== token || attempts > 0) return { type: "link.noted" };
  // Due times are by the clock. A creation time is by the log, whose time never goes back.
  const verdict = judgeWait({ waitMs, waitedMs: board.nowMs - dueMs, ageMs: board.logMs - createdMs, linkAgeMs });
  if (verdict !== "expired") return { type: "link.noted" };
  const message = `it waited for ${spokenDuration(waitMs)}: the link of ${row.link} has made no copy of it`;
  endEarly(board, id, { state: "expired", message });
  return { type: "claim.void" };
}
