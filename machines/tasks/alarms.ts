/** What the board does by itself: when a time is over, or where one record could not hold all. */
import type { Board } from "./board.js";
import { admit, fill, placePermitted } from "./claims.js";
import { endTask, failAttempt, revoke } from "./ends.js";
import { explain } from "./explaining.js";
import { forgetInTime } from "./retention.js";
import { type Stand, type Task, toLoadRow } from "./rows.js";
import { shortenInTime } from "./trail.js";
import { endLease } from "./workers.js";

type Ring = (board: Board, about: string) => void;

const RINGS: Readonly<Record<string, Ring>> = {
  forget: forgetInTime,
  trail: shortenInTime,
  left: endLease,
  fill,
  permit: placePermitted,
  due: ofTask(admit),
  wait: ofTask(expire),
  run: ofTask(timeOut),
};

export function ring(board: Board, key: string): void {
  const [what = ""] = key.split(" ", 1);
  RINGS[what]?.(board, afterWord(key));
}

function afterWord(text: string): string {
  return text.slice(text.indexOf(" ") + 1);
}

/** For keys of `Board.alarmOf`. */
function ofTask(act: (board: Board, task: Task) => void): Ring {
  return (board, about) => act(board, board.task(afterWord(about)));
}

/** It waited for too long: whatever it waited for is told. */
function expire(board: Board, { id, waitMs }: Task): void {
  endTask(board, id, { state: "expired", message: `it waited for ${waitMs} ms: ${explain(board, id)}` });
}

/** Its handler is to end; until it has, others with its key wait (TK4). */
function timeOut(board: Board, task: Task): void {
  const message = `it took longer than ${task.runMs} ms`;
  const stand = board.stand(task.id);
  revoke(board, stand, message);
  blame(board, stand);
  failAttempt(board, task, { error: { message }, isFinal: false });
}

/** Counted now: a handler that hangs may never end. */
function blame(board: Board, { worker, lease }: Stand): void {
  if (worker === null || board.worker(worker)?.lease !== lease) return;
  const load = board.load(worker);
  board.loads.set(
    worker,
    toLoadRow({ ...load, failed: load.failed + 1, failedInRow: load.failedInRow + 1 }, load.place),
  );
}
