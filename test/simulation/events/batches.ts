/** Works out from the truth when a target was working off a batch. That time does not count as an event's wait. */
import type { SentEvent, Truth } from "./truth.js";

interface Span {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** A sender's backlog for a target, right after one of its events was sent or applied. */
interface Level {
  readonly atMs: number;
  readonly count: number;
}

export class Batches {
  readonly #truth: Truth;
  /** By target, sorted by their beginnings. */
  readonly #spans = new Map<string, readonly Span[]>();

  constructor(truth: Truth) {
    this.#truth = truth;
  }

  /** For how long a backlog for the event's target was shrinking, between its sending and `appliedMs`. */
  shrinkingMsOf({ target, atMs }: SentEvent, appliedMs: number): number {
    const spans = this.#spans.get(target) ?? spansOf(this.#truth, target);
    this.#spans.set(target, spans);
    let [totalMs, coveredMs] = [0, atMs];
    for (const { fromMs, untilMs } of spans) {
      const endMs = Math.min(untilMs, appliedMs);
      totalMs += Math.max(0, endMs - Math.max(fromMs, coveredMs));
      coveredMs = Math.max(coveredMs, endMs);
    }
    return totalMs;
  }
}

function spansOf(truth: Truth, target: string): Span[] {
  const events = truth.sent.filter((event) => event.target === target);
  const senders = new Set(events.map(({ sender }) => sender));
  const streams = [...senders].map((sender) => events.filter((event) => event.sender === sender));
  const spans = streams.flatMap((stream) => shrinkingSpans(levelsOf(truth, stream), truth.commandTimeoutMs));
  return spans.toSorted((one, other) => one.fromMs - other.fromMs);
}

function levelsOf({ applications }: Truth, stream: readonly SentEvent[]): Level[] {
  const ids = new Set(stream.map(({ id }) => id));
  const changes = [
    ...stream.map(({ atMs }) => ({ atMs, by: 1 })),
    ...applications.filter(({ id }) => ids.has(id)).map(({ atMs }) => ({ atMs, by: -1 })),
  ];
  let count = 0;
  return changes
    .toSorted((one, other) => one.atMs - other.atMs)
    .map(({ atMs, by }) => ({ atMs, count: (count += by) }));
}

/** A span lasts between a quarter of the wait and the whole wait, and ends with an applied event that leaves others waiting. */
function shrinkingSpans(levels: readonly Level[], waitMs: number): Span[] {
  return levels.flatMap((end, index) => {
    if (end.count === 0 || end.count > (levels[index - 1]?.count ?? 0)) return [];
    const start = levels.find(({ atMs, count }) => atMs >= end.atMs - waitMs && count > end.count);
    return start !== undefined && start.atMs <= end.atMs - waitMs / 4
      ? [{ fromMs: start.atMs, untilMs: end.atMs }]
      : [];
  });
}
