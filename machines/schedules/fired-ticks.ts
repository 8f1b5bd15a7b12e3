/** Remembers which ticks of a schedule have fired, so that its cursor can go back with the clock and skip those. */
import { type ScheduleTiming, timeOfTick, type Timetable } from "./requests.js";
import type { FiredSpan, StateRow } from "./tables.js";

const SPANS_MAX = 8;

type History = Pick<StateRow, "fired" | "lastId">;

/** A row of release 0.1.0 may have only its last tick, so every tick up to that one counts as fired. */
function spansOf({ fired = [], lastId }: History): readonly FiredSpan[] {
  if (lastId === null) return fired;
  const lastMs = timeOfTick(lastId);
  if (spanAt(fired, lastMs) !== undefined) return fired;
  const earlier = fired.filter(([, toMs]) => toMs < lastMs);
  return [...earlier.slice(0, -1), [earlier.at(-1)?.[0] ?? 0, lastMs], ...fired.slice(earlier.length)];
}

function spanAt(spans: readonly FiredSpan[], atMs: number): FiredSpan | undefined {
  return spans.find(([fromMs, toMs]) => fromMs <= atMs && atMs <= toMs);
}

export function hasFired(history: History, atMs: number): boolean {
  return spanAt(spansOf(history), atMs) !== undefined;
}

/** Returns the tick at `atMs` if it has not fired, and otherwise the first later one that has not. */
export function firstUnfired(
  history: History,
  timetable: Timetable,
  timing: ScheduleTiming,
  atMs: number | null,
): number | null {
  let tickMs = atMs;
  for (const [fromMs, toMs] of spansOf(history))
    if (tickMs !== null && fromMs <= tickMs && tickMs <= toMs) tickMs = timetable.next(timing, toMs);
  return tickMs;
}

/** Returns the spans with the tick at `atMs` added. */
export function withFired(
  history: History,
  timetable: Timetable,
  timing: ScheduleTiming,
  atMs: number,
): readonly FiredSpan[] {
  const spans = spansOf(history);
  if (spanAt(spans, atMs) !== undefined) return spans;
  const earlier = spans.filter(([, toMs]) => toMs < atMs);
  const last = earlier.at(-1);
  const isNext = last !== undefined && timetable.next(timing, last[1]) === atMs;
  const head: FiredSpan[] = isNext ? [...earlier.slice(0, -1), [last[0], atMs]] : [...earlier, [atMs, atMs]];
  return bounded([...head, ...spans.slice(earlier.length)], atMs);
}

/** Closes the gap that is shortest for its distance from `atMs`. Its ticks then count as fired, so none fires twice. */
function bounded(spans: readonly FiredSpan[], atMs: number): readonly FiredSpan[] {
  if (spans.length <= SPANS_MAX) return spans;
  const weights = spans.slice(1).map(([untilMs], index) => {
    const [, sinceMs] = spans[index] as FiredSpan;
    return (untilMs - sinceMs) / (1 + Math.max(0, atMs - untilMs, sinceMs - atMs));
  });
  const index = weights.indexOf(Math.min(...weights));
  const [[fromMs], [, toMs]] = spans.slice(index) as [FiredSpan, FiredSpan];
  return bounded(spans.toSpliced(index, 2, [fromMs, toMs]), atMs);
}
