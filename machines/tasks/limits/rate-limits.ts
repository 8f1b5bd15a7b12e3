/**
 * Rate limits: at most `max` handlers with one key start within any `perMs` (TK8).
 *
 * A key has `max` allowances. An attempt takes one before it is offered to the workers. The allowance returns `perMs`
 * after the root has learned that the handler started, or that it never will. Counting from the assignment would not do:
 * a slow link or a prefetching worker could bunch the starts together.
 *
 * `allowances` counts by key those in use. `starting` has the claims whose start is not reported yet, and `cooling`
 * counts the allowances that each timer gives back. Tasks wait for one in the lines of `limit-lines.ts`.
 */
import type { Board } from "../board.js";
import type { RateLimit } from "../requests.js";

/** Returns false if all are in use. */
export function takeAllowance(board: Board, { key, max }: RateLimit): boolean {
  const used = Number(board.get("allowances", key) ?? 0);
  if (used >= max) return false;
  board.set("allowances", key, used + 1);
  return true;
}

export function returnAllowances(board: Board, key: string, count: number): void {
  const used = Number(board.get("allowances", key) ?? 0) - count;
  board.set("allowances", key, used === 0 ? undefined : used);
}

export function awaitStart(board: Board, token: number, rateLimit: RateLimit | readonly RateLimit[]): void {
  board.starting.set(String(token), rateLimit);
}

/** The claim's handler has started, or never will: its window begins. Does nothing the second time. */
export function beginWindow(board: Board, token: number): void {
  if (board.starting.size === 0) return;
  const rates = board.starting.get(String(token)) as RateLimit | readonly RateLimit[] | undefined;
  if (rates === undefined) return;
  board.starting.delete(String(token));
  for (const rateLimit of [rates].flat()) cool(board, rateLimit);
}

function cool(board: Board, rateLimit: RateLimit): void {
  const window = addToWindow(board, board.nowMs, rateLimit.perMs, [rateLimit.key, 1]);
  board.wakeAfter(`window ${window}`, rateLimit.perMs);
}

/** Returns the window's name. */
function addToWindow(board: Board, startMs: number, perMs: number, [key, added]: Cooling): string {
  const window = `${startMs} ${perMs} ${key}`;
  const count = (board.get("cooling", window) as Cooling | undefined)?.[1] ?? 0;
  board.set("cooling", window, [key, count + added] satisfies Cooling);
  return window;
}

/** Gives the windows that began under the limit `before` another length. Stops when the decision is full. */
export function resizeWindows(board: Board, before: RateLimit, perMs: number): void {
  if (before.perMs === perMs) return;
  for (const [window] of Array.from(board.entries("cooling"))) {
    if (board.isFull) return;
    const startMs = Number(window.slice(0, window.indexOf(" ")));
    if (window !== `${startMs} ${before.perMs} ${before.key}`) continue;
    const resized = addToWindow(board, startMs, perMs, endWindow(board, window));
    board.wake(`window ${window}`, null);
    board.wakeAt(`window ${resized}`, board.past(startMs) + perMs);
    board.count(4 * window.length);
  }
}

type Cooling = readonly [key: string, count: number];

/** Returns the allowances that a timer has freed. */
export function endWindow(board: Board, window: string): Cooling {
  const cooling = board.get("cooling", window) as Cooling;
  board.delete("cooling", window);
  return cooling;
}

/** Returns the `perMs` of the oldest start that still counts for this key. */
export function oldestWindowMs(board: Board, key: string): number | undefined {
  for (const [window, cooling] of board.entries("cooling"))
    if ((cooling as Cooling)[0] === key) return Number(window.split(" ", 2)[1]);
  return undefined;
}
