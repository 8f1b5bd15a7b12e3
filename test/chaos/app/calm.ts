/**
 * Finds the calm times of a run: a worker ran, no fault or its aftermath was in progress, and every replica's writes
 * succeeded promptly. Rules that expect something to happen soon count only calm time, so a machine that starves the
 * replicas makes them decide less, but not wrongly.
 */
import { type AppRecord, recordsOf } from "./records.js";

export type Span = readonly [fromMs: number, toMs: number];

/** What takes "moments" must have happened after a calm time of this length. */
export const CALM_MS = 3_000;
/** A longer time between two beats of a replica is a disturbance. */
const BEAT_GAP_MAX_MS = 1_200;

export class Calm {
  readonly #spans: readonly Span[];

  constructor(records: readonly AppRecord[], failoverMs: number) {
    const worker = recordsOf(records, "spawned").find(({ release }) => release !== null);
    const firstReady = recordsOf(records, "ready").find(({ replica }) => replica === worker?.replica);
    const whole: Span = [firstReady?.atMs ?? Infinity, records.at(-1)?.atMs ?? 0];
    this.#spans = without(whole, [...faultSpans(records, failoverMs), ...replicaSpans(records, failoverMs)]);
  }

  get totalMs(): number {
    return this.#spans.reduce((sum, span) => sum + lengthOf(span), 0);
  }

  /** Returns the calm parts of the span. */
  within([fromMs, toMs]: Span): Span[] {
    const clipped = this.#spans.map(([from, to]): Span => [Math.max(from, fromMs), Math.min(to, toMs)]);
    return clipped.filter((span) => lengthOf(span) > 0);
  }

  covers([fromMs, toMs]: Span): boolean {
    return this.#spans.some(([from, to]) => from <= fromMs && toMs <= to);
  }

  /** Returns the first part of the span that is calm for at least `CALM_MS`, and that none of `except` touches. */
  longStretchIn(span: Span, except: readonly Span[] = []): Span | undefined {
    return this.within(span)
      .flatMap((part) => without(part, except))
      .find((part) => lengthOf(part) >= CALM_MS);
  }
}

function faultSpans(records: readonly AppRecord[], failoverMs: number): Span[] {
  const ends = recordsOf(records, "recovered");
  const elections = recordsOf(records, "logged").filter(({ event }) => event === "app.leading");
  return [
    ...recordsOf(records, "fault").map(({ atMs }, place): Span => [atMs, (ends[place]?.atMs ?? Infinity) + failoverMs]),
    ...elections.map(({ atMs }): Span => [atMs, atMs + failoverMs]),
  ];
}

function replicaSpans(records: readonly AppRecord[], failoverMs: number): Span[] {
  const beats = recordsOf(records, "beat");
  return recordsOf(records, "spawned").flatMap(({ replica, atMs: spawnedMs }) => {
    const goneMs = recordsOf(records, "gone").find((gone) => gone.replica === replica)?.atMs ?? Infinity;
    const times = [spawnedMs, ...beats.filter(({ process }) => process === replica).map(({ atMs }) => atMs)];
    return times.flatMap((atMs, place): Span[] => {
      const nextMs = times[place + 1];
      if (nextMs === undefined) return [[atMs, goneMs + 1.5 * failoverMs]];
      const gapMs = nextMs - atMs;
      return place === 0 || gapMs > BEAT_GAP_MAX_MS ? [[atMs, nextMs + Math.min(gapMs, failoverMs)]] : [];
    });
  });
}

export function lengthOf([fromMs, toMs]: Span): number {
  return toMs - fromMs;
}

export function overlaps(one: Span, other: Span): boolean {
  return one[0] < other[1] && other[0] < one[1];
}

/** Returns the same time as few spans, in order. */
export function merged(spans: readonly Span[]): Span[] {
  const result: [number, number][] = [];
  for (const [fromMs, toMs] of spans.toSorted((a, b) => a[0] - b[0])) {
    const last = result.at(-1);
    if (last !== undefined && fromMs <= last[1]) last[1] = Math.max(last[1], toMs);
    else result.push([fromMs, toMs]);
  }
  return result;
}

/** Returns the parts of the span that no hole covers, in order. */
export function without(span: Span, holes: readonly Span[]): Span[] {
  const parts: Span[] = [];
  let fromMs = span[0];
  for (const [start, end] of holes.filter((hole) => overlaps(hole, span)).toSorted((a, b) => a[0] - b[0])) {
    if (start > fromMs) parts.push([fromMs, start]);
    fromMs = Math.max(fromMs, end);
  }
  return fromMs < span[1] ? [...parts, [fromMs, span[1]]] : parts;
}
