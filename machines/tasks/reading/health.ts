/** Finds the limits that hold up the task queue, for the root's log, for metrics and for `doctor`. */
import { spokenDuration } from "../../state/spoken-duration.js";
import { allLanes, blockingLimitOf, countIn, type Lane } from "../backlog/lanes.js";
import { describeFullMemory, isMemoryFullFor } from "../backlog/room.js";
import { stalledGates } from "../backlog/stored-order.js";
import type { Board } from "../board.js";
import type { OldRate, TasksHealth } from "./descriptions.js";
import { countAt, type Gate, limitAt, linesAt } from "../limits/limit-lines.js";
import { findLinkHealth } from "../links/outages.js";
import type { RateLimit } from "../requests.js";
import { findRetrying } from "../retrying.js";

/** Allowances that return `perMs` after their tasks started. */
interface Window {
  readonly perMs: number;
  readonly count: number;
}

const NEARLY_FULL = 0.8;
const OLD_RATES_MAX = 5;

export function healthOf(board: Board): TasksHealth {
  const lanes = allLanes(board);
  const keys = Array.from(board.entries("allowances"), ([key]) => key);
  const throttled = keys.filter((key) => countAt(board, `throttle ${key}`) > 0);
  const windows = throttled.length === 0 ? new Map<string, Window[]>() : windowsByKey(board);
  const rated = lanesByRateKey(lanes);
  const oldRates = throttled.flatMap(
    (key) => findOldRate(board, key, windows.get(key) ?? [], rated.get(key) ?? []) ?? [],
  );
  const stored = countIn(lanes);
  const reachable = board.window === null ? [] : lanes;
  const behindKeysMax = countBehindKeysMax(board, reachable);
  const behindMemory = findBehindMemory(board, reachable);
  const retrying = findRetrying(board);
  const links = findLinkHealth(board);
  return {
    unfinished: board.tasks.size - board.ends.size,
    tasksMax: board.limits.tasksMax,
    ...(board.window === null ? stored > 0 && { stranded: stored } : { backlog: stored }),
    ...(behindKeysMax > 0 && { behindKeysMax }),
    ...(behindMemory !== null && { behindMemory }),
    ...(retrying.length > 0 && { retrying }),
    ...(links.length > 0 && { links }),
    behindOldRate: oldRates.reduce((sum, { waiting }) => sum + waiting, 0),
    oldRates: oldRates.toSorted((one, other) => other.waiting - one.waiting).slice(0, OLD_RATES_MAX),
  };
}

export function isNearlyFull({ unfinished, tasksMax }: TasksHealth): boolean {
  return unfinished >= NEARLY_FULL * tasksMax;
}

/** An overflow holds up its own tasks if its first is limited, and the later tasks of its sequences at the root. */
function countBehindKeysMax(board: Board, lanes: readonly Lane[]): number {
  const overflows = lanes.filter(({ sort }) => sort === "overflow");
  const blocked = overflows.filter((lane) => blockingLimitOf(board, lane) !== undefined);
  const gates = new Set(overflows.flatMap(({ number }) => stalledGates(board, number)));
  return [...gates].reduce((sum, gate) => sum + countAt(board, gate), countIn(blocked));
}

function findBehindMemory(board: Board, lanes: readonly Lane[]): NonNullable<TasksHealth["behindMemory"]> | null {
  let waiting = 0;
  let reason: string | null = null;
  for (const { sort, type, count } of lanes) {
    if (sort === "delayed" || board.isPaused(type) || !isMemoryFullFor(board, type)) continue;
    waiting += count;
    reason ??= describeFullMemory(board, type);
  }
  return reason === null ? null : { waiting, reason };
}

/** The newest waiting task has the rate that is wanted now. */
function findOldRate(board: Board, key: string, windows: readonly Window[], lanes: readonly Lane[]): OldRate | null {
  let [newestMs, newest, slowest]: [number, RateLimit | null, RateLimit | null] = [-Infinity, null, null];
  const gate: Gate = `throttle ${key}`;
  for (const [id] of linesAt(board, gate).flatMap((line) => Array.from(board.entries(line)))) {
    const task = board.task(id);
    const { createdMs } = task;
    const rateLimit = limitAt(task, gate) as RateLimit;
    if (createdMs >= newestMs) [newestMs, newest] = [createdMs, rateLimit];
    if (slowest === null || isSlower(rateLimit, slowest)) slowest = rateLimit;
  }
  for (const { newestRate } of lanes)
    if (newestRate !== undefined && newestRate[1] >= newestMs) [newest, newestMs] = newestRate;
  if (newest === null || slowest === null) return null;
  const cause = isSlower(slowest, newest)
    ? `older tasks that wait keep ${rateText(slowest)}: let them finish, or cancel them and create them again`
    : oldWindows(newest, windows);
  if (cause === null) return null;
  const reason = `the rate limit ${key} is now ${rateText(newest)}, but ${cause}`;
  return { key, waiting: countAt(board, gate) + countIn(lanes), reason };
}

function lanesByRateKey(lanes: readonly Lane[]): ReadonlyMap<string, readonly Lane[]> {
  const byKey = new Map<string, Lane[]>();
  for (const lane of lanes) {
    const key = lane.newestRate?.[0].key;
    if (key === undefined) continue;
    const same = byKey.get(key) ?? [];
    same.push(lane);
    byKey.set(key, same);
  }
  return byKey;
}

/** Old starts matter once they take half of the new limit. */
function oldWindows({ max, perMs }: RateLimit, windows: readonly Window[]): string | null {
  const longer = windows.filter((window) => window.perMs > perMs);
  const count = longer.reduce((sum, window) => sum + window.count, 0);
  if (2 * count < max) return null;
  const longestMs = longer.reduce((longest, window) => Math.max(longest, window.perMs), 0);
  return `${count} earlier starts count against it for up to ${spokenDuration(longestMs)}: wait, or use a new key`;
}

/** A row of `cooling` is named `START PER_MS KEY`: see `beginWindow`. */
function windowsByKey(board: Board): ReadonlyMap<string, readonly Window[]> {
  const byKey = new Map<string, Window[]>();
  for (const [name, row] of board.entries("cooling")) {
    const [key, count] = row as readonly [key: string, count: number];
    const windows = byKey.get(key) ?? [];
    windows.push({ perMs: Number(name.split(" ", 2)[1]), count });
    byKey.set(key, windows);
  }
  return byKey;
}

function isSlower(one: RateLimit, other: RateLimit): boolean {
  return one.max * other.perMs < other.max * one.perMs;
}

function rateText({ max, perMs }: RateLimit): string {
  return `${max} starts in ${spokenDuration(perMs)}`;
}
