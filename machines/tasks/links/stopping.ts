/**
 * Lets the handler of a cancelled copy end first. If the copy ended at once, a handler that pays a moment later would
 * leave no trace.
 *
 * A copy is _stopping_ while it is still running although its claim is revoked. That needs no row of its own.
 *
 * LNK4. A stopping copy starts no other attempt. A whole result completes it, and any other end of its claim cancels it.
 */
import type { Board } from "../board.js";
import type { Claim } from "../rows.js";

export const WITHDRAWN = "its original no longer waits for it";
export const STOPPED = { state: "cancelled", message: `its link cancelled it: ${WITHDRAWN}` } as const;

export function isRunningCopy(board: Board, id: string): boolean {
  return board.isInMemory(id) && board.stand(id).state === "running" && board.row(id)[1]?.link !== undefined;
}

export function isStopping(board: Board, id: string): boolean {
  return isRunningCopy(board, id) && claimOf(board, id)?.isVoid !== false;
}

/** Whether a stored copy is stopping with nothing left to wait for, because release 0.8.0 has closed its claim. */
export function hasLostClaim(board: Board, id: string): boolean {
  return isRunningCopy(board, id) && claimOf(board, id) === undefined;
}

function claimOf(board: Board, id: string): Claim | undefined {
  const { lease, token } = board.stand(id);
  return lease === null || token === null ? undefined : board.claim(lease, token);
}

/** Whether a stopping copy waits for the end of this claim. */
export function isStoppingClaim(board: Board, { isVoid, task, token }: Claim): boolean {
  return isVoid && isRunningCopy(board, task) && board.stand(task).token === token;
}
