/**
 * The end of a kill loop: two processes that claim one path and restart when they lose it would take it from each other for
 * ever. After so many takeovers within a while the incumbent stays.
 *
 * Contested ones, in which the process that lost the path does not give way by itself, are soon too many. Where it leaves in
 * order, nothing tells a restart loop from deploys that follow each other, but that no one deploys so often for so long.
 */
export interface TakeoverLimit {
  readonly max: number;
  readonly windowMs: number;
}

const CONTESTED_MAX = 3;
const CONTESTED_WINDOW_MS = 60_000;
const ORDERLY_MAX = 60;
const ORDERLY_WINDOW_MS = 600_000;

export const CONTESTED: TakeoverLimit = { max: CONTESTED_MAX, windowMs: CONTESTED_WINDOW_MS };
export const ORDERLY: TakeoverLimit = { max: ORDERLY_MAX, windowMs: ORDERLY_WINDOW_MS };

/** Times of takeovers of one kind, oldest first; never longer than their limit. */
export type TakeoverHistory = readonly number[];

/** Of almost every path. */
export const NO_TAKEOVERS: TakeoverHistory = [];

export function noteTakeover(history: TakeoverHistory, nowMs: number, limit: TakeoverLimit): TakeoverHistory {
  return [...recentTakeovers(history, nowMs, limit), nowMs].slice(-limit.max);
}

export function isTakeoverAllowed(history: TakeoverHistory, nowMs: number, limit: TakeoverLimit): boolean {
  return recentTakeovers(history, nowMs, limit).length < limit.max;
}

function recentTakeovers(history: TakeoverHistory, nowMs: number, { windowMs }: TakeoverLimit): TakeoverHistory {
  return history.filter((atMs) => nowMs - atMs < windowMs);
}
