/** The network faults in the records of a run with `--hosts`, and how long they interrupted the service. */
import { lengthOf, type Span } from "./calm.js";
import { groupBy } from "./check.js";
import type { History } from "./history.js";
import { type AppRecord, HEALTH_MS, type RecordOf } from "./records.js";

export interface Cut {
  readonly what: string;
  readonly start: RecordOf<"cut">;
  readonly span: Span;
}

/** The worst figures of one kind of fault. A time is null if nothing was measured. */
export interface CutFigures {
  readonly what: string;
  readonly count: number;
  /** The longest time in which a replica of the majority completed no round of calls. It ends with the fault. */
  readonly waitMs: number | null;
  /** The longest time until a client had connected to another NATS server. */
  readonly moveMs: number | null;
  /** How often a replica of the majority lost its lock. */
  readonly locksLost: number;
  /** The longest delay of a timer in the majority. Seconds mean that the machine was overloaded. */
  readonly lagMs: number | null;
}

export function cutsIn(history: History): Cut[] {
  return history.of("cut").map((start, place) => ({
    what: history.of("fault").findLast(({ atMs }) => atMs <= start.atMs)?.what ?? "",
    start,
    span: [start.atMs, history.of("healing")[place]?.atMs ?? history.endMs],
  }));
}

/** Returns the replica's rounds of calls that began and ended during the cut. */
export function roundsIn(history: History, { span }: Cut, replica: string): RecordOf<"called">[] {
  return during(span, history.of("called"), replica).filter(({ calledMs }) => calledMs >= span[0]);
}

/** Returns the times between the replica's rounds in which every call succeeded. */
export function waitsIn(history: History, cut: Cut, replica: string): Span[] {
  const complete = roundsIn(history, cut, replica).filter(({ failures }) => failures.length === 0);
  return splitAt(cut.span, complete);
}

export function during<Each extends AppRecord>([fromMs, toMs]: Span, records: readonly Each[], writer: string): Each[] {
  return records.filter(({ process, atMs }) => process === writer && fromMs <= atMs && atMs <= toMs);
}

export function splitAt([fromMs, toMs]: Span, records: readonly AppRecord[]): Span[] {
  const times = [fromMs, ...records.map(({ atMs }) => atMs)];
  return times.map((atMs, place) => [atMs, times[place + 1] ?? toMs]);
}

export function figuresOf(history: History): CutFigures[] {
  const lagsIn = ({ span }: Cut, replica: string): number[] =>
    splitAt(span, during(span, history.of("health"), replica)).map((gap) => lengthOf(gap) - HEALTH_MS);
  const movesIn = ({ span }: Cut): number[] =>
    during(span, history.of("moved"), "driver").map(({ atMs }) => atMs - span[0]);
  return [...groupBy(cutsIn(history), ({ what }) => what)].map(([what, cuts]) => {
    const members = cuts.flatMap((cut) => cut.start.majority.map((replica) => ({ cut, replica })));
    return {
      what,
      count: cuts.length,
      waitMs: longest(members.flatMap(({ cut, replica }) => waitsIn(history, cut, replica).map(lengthOf))),
      moveMs: longest(cuts.flatMap(movesIn)),
      locksLost: members.flatMap(({ cut, replica }) => during(cut.span, history.of("lockLost"), replica)).length,
      lagMs: longest(members.flatMap(({ cut, replica }) => lagsIn(cut, replica))),
    };
  });
}

function longest(times: readonly number[]): number | null {
  return times.length === 0 ? null : Math.max(...times);
}
