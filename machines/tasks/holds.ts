/**
 * Tasks that durable actors wait for. A `source` names the shard of such an actor.
 *
 * `holds` has each task that its source has not released. `held <source>` lists the ended ones, by a number that grows.
 * `handoff watchers` has the leases that are notified of a source's ends.
 */
import type { Refusal } from "../state/log-machine.js";
import type { Board } from "./board.js";

/** `number` is its key in `held <source>`, and null while it has not ended. With a `refusal` there is no task. */
export type HoldRow = readonly [source: string, actor: string, number: number | null, refusal?: Refusal];

const WATCHERS = "handoff watchers";

export function holdOf(board: Board, id: string): HoldRow | undefined {
  return board.holds.get(id) as HoldRow | undefined;
}

/** Lists an ended task as its source's latest result, and notifies the source. Returns false if nothing holds the task. */
export function offerResult(board: Board, id: string): boolean {
  const hold = holdOf(board, id);
  if (hold === undefined) return false;
  withdrawResult(board, id);
  const [source] = hold;
  const number = board.token();
  board.holds.set(id, hold.with(2, number));
  board.set(`held ${source}`, String(number), id);
  for (const lease of watchersOf(board, source)) {
    const isNotified = board.news.get(lease)?.some((each) => each.type === "handoff.ended" && each.source === source);
    if (isNotified !== true) board.notify(lease, { type: "handoff.ended", source });
  }
  return true;
}

/** Removes a task from its source's results, if it is among them. The task stays held. */
export function withdrawResult(board: Board, id: string): void {
  const hold = holdOf(board, id);
  if (hold === undefined || hold[2] === null) return;
  board.delete(`held ${hold[0]}`, String(hold[2]));
  board.holds.set(id, hold.with(2, null));
}

export function setWatching(board: Board, source: string, lease: string, isWatching: boolean): void {
  const before = watchersOf(board, source);
  if (before.includes(lease) === isWatching) return;
  const leases = isWatching ? [...before, lease] : before.filter((each) => each !== lease);
  board.set(WATCHERS, source, leases.length === 0 ? undefined : leases);
}

export function forgetWatcher(board: Board, lease: string): void {
  for (const [source] of board.entries(WATCHERS)) setWatching(board, source, lease, false);
}

function watchersOf(board: Board, source: string): readonly string[] {
  return (board.get(WATCHERS, source) as readonly string[] | undefined) ?? [];
}
