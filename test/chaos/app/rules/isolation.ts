/**
 * Finds when a task that has lost its process twice may hold others up, because it runs alone on its next replica.
 * See "Poison tasks" in `docs/reference/tasks.md`.
 */
import { lengthOf, overlaps, type Span } from "../calm.js";
import { groupBy } from "../check.js";
import type { Execution, History } from "../history.js";
import { hasStoppedInOrder, isCutByStop } from "../stops.js";
import { isReceipt } from "./receipts.js";

const LOSSES = 2;
/** How long the task waits for the other handlers, and later tasks wait for it. Each further loss multiplies it. */
const ALONE = { forMs: 30_000, growth: 4 };

export interface Isolation {
  /** The task that runs alone. It keeps its place under its limit meanwhile. */
  readonly work: string;
  readonly process: string;
  readonly span: Span;
}

export function isolationsIn(history: History): Isolation[] {
  const handlers = [...history.executions, ...history.surveyExecutions].filter(({ start }) => start.step === undefined);
  const tasks = [...groupBy(handlers, ({ start }) => start.id).values()];
  const suspects = tasks.filter((attempts) => lossesBeforeLast(history, attempts).length >= LOSSES);
  return suspects.flatMap((attempts) => {
    const endMs = (attempts.at(-1) as Execution).span[1];
    return attempts.flatMap((_, place) => isolationsOfLast(history, attempts.slice(0, place + 1), endMs));
  });
}

/** Returns the parts of the isolations in which no other worker could have taken a task. */
export function blockedSpans(history: History, isolations: readonly Isolation[]): Span[] {
  const edges = [...history.executions, ...isolations].flatMap(({ span }) => span);
  const changes = [...edges, ...history.processes.flatMap(({ readyMs, goneMs }) => [readyMs, goneMs])];
  return isolations.flatMap(({ span: [fromMs, toMs] }) => {
    const times = [fromMs, ...changes.filter((atMs) => fromMs < atMs && atMs < toMs).toSorted((a, b) => a - b)];
    const parts = times.map((atMs, place): Span => [atMs, times[place + 1] ?? toMs]);
    return parts.filter((part) => lengthOf(part) > 0 && !hasFreeWorker(history, isolations, part));
  });
}

/** A single free slot does not count, because a task may be on its way to it. */
function hasFreeWorker(history: History, isolations: readonly Isolation[], part: Span): boolean {
  const running = history.executions.filter(
    (each) => overlaps(each.span, part) && each.start.step === undefined && !isReceipt(each),
  );
  return history
    .workersIn(part)
    .filter(({ id }) => !isolations.some(({ process, span }) => process === id && overlaps(span, part)))
    .some(({ id }) => running.filter(({ start }) => start.process === id).length < history.plan.slots - 1);
}

/** Returns the time in which the last of these attempts waited for other handlers, and the time in which it ran. */
function isolationsOfLast(history: History, attempts: readonly Execution[], endMs: number): Isolation[] {
  const { start, span } = attempts.at(-1) as Execution;
  const losses = lossesBeforeLast(history, attempts);
  const suspectedMs = losses[LOSSES - 1];
  if (suspectedMs === undefined) return [];
  const aloneMs = ALONE.forMs * ALONE.growth ** (losses.length - LOSSES);
  const waitingMs = Math.max(suspectedMs, start.atMs - aloneMs);
  const waits = [...history.executions, ...history.surveyExecutions]
    .filter((each) => each.start.process === start.process)
    .map(({ span: [fromMs, toMs] }): Span => [Math.max(fromMs, waitingMs), Math.min(toMs, start.atMs)]);
  const run: Span = [start.atMs, Math.min(span[1], start.atMs + aloneMs, endMs)];
  return [...waits, run]
    .filter((each) => lengthOf(each) > 0)
    .map((each) => ({ work: start.work, process: start.process, span: each }));
}

/**
 * Returns the times at which the task may have lost a process, in order. A process that only stalled counts if the task
 * went to another one, because the root could not know better at the time. After one loss, each worker that ends
 * without an orderly stop counts, because it may have been given the task without recording a start.
 */
function lossesBeforeLast(history: History, attempts: readonly Execution[]): number[] {
  const [first, last] = [attempts[0], attempts.at(-1)] as [Execution, Execution];
  const lost = attempts.slice(0, -1).filter((each) => mayBeLost(history, each) && !isCutByStop(history, each));
  if (lost.length === 0) return [];
  const moves = lost
    .filter(({ start }) => start.process !== last.start.process)
    .map(({ abort, span }) => abort?.atMs ?? span[1]);
  const ends = history
    .workersIn([first.span[0], last.span[0]])
    .filter(({ id, goneMs }) => id !== last.start.process && goneMs < last.span[1])
    .filter((each) => !hasStoppedInOrder(history, each))
    .map(({ goneMs }) => goneMs);
  return (moves.length >= ends.length ? moves : ends).toSorted((a, b) => a - b);
}

/** A timeout or a cancellation is no loss, unless the handler ran for long enough to lose its lease as well. */
function mayBeLost({ calm, plan, endMs }: History, { end, abort, span }: Execution): boolean {
  if (calm.covers([span[0], Math.min(span[1], endMs)])) return false;
  if (end === undefined) return true;
  if (abort === undefined) return false;
  return !abort.reason.startsWith("TaskRevokedError") || lengthOf(span) > plan.failoverMs / 2;
}
