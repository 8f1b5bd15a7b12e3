/** Keeps a queue's row of each link: its lease, its task types, and the problem that it has reported. */
import type { Board } from "../board.js";
import { returnClaim } from "../ends.js";
import type { RequestOf, TaskOutcome } from "../requests.js";
import { unregister } from "../workers.js";
import { stateOfOriginal } from "./originals.js";
import { linkedRowOf, linkOf, type LinkRow, LINKS, listed, originalsIn, OWN_LINKS, withdrawnTable } from "./tables.js";

type Open = RequestOf<"link.open">;

const PROBLEM_LENGTH_MAX = 500;

/** Records the link's new lease. Answers with the originals whose copies it must cancel, unless they were retried since. */
export function openLink(board: Board, request: Open): TaskOutcome {
  const link = linkOf(board, request);
  const { lease } = board.asker;
  const former = board.get(tableOf(request), link) as LinkRow | undefined;
  board.set(tableOf(request), link, { types: request.types, lease } satisfies LinkRow);
  if (former !== undefined && former.lease !== lease) returnClaims(board, link, former.lease);
  const withdrawn = originalsIn(board, withdrawnTable(link));
  const ended = withdrawn.filter((original) => stateOfOriginal(board, original).state !== "unfinished");
  return listed(board, ended, request.after);
}

/** A link names itself only in its own site's queue. */
function tableOf({ link }: Pick<Open, "link">): string {
  return link === undefined ? LINKS : OWN_LINKS;
}

/** A killed site's lease can last for minutes. Its next process need not wait, because it would find any copy. */
function returnClaims(board: Board, link: string, lease: string): void {
  for (const [id] of Array.from(board.entries(`of ${lease}`))) {
    const worker = board.worker(id);
    if (worker?.link === link) unregister(board, worker);
  }
  for (const claim of Array.from(board.claims(lease))) {
    if (board.isFull) return;
    if (!claim.isVoid && linkedRowOf(board, board.task(claim.task))?.token === claim.token) returnClaim(board, claim);
  }
}

export function reportLink(board: Board, request: RequestOf<"link.report">): TaskOutcome {
  const link = linkOf(board, request);
  const row = board.get(tableOf(request), link) as LinkRow | undefined;
  const problem = request.problem !== null && { problem: request.problem.slice(0, PROBLEM_LENGTH_MAX).toWellFormed() };
  const down = request.isDown === true && { isDown: true };
  if (row !== undefined) board.set(tableOf(request), link, { types: row.types, lease: row.lease, ...problem, ...down });
  return { type: "link.noted" };
}
