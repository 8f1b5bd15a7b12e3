/** Measures how the healthy replicas served during each fault of a run with `--cloud`. */
import { lengthOf, overlaps, type Span } from "./calm.js";
import type { History } from "./history.js";
import { type AppRecord, type RecordOf, type Service, SERVICES } from "./records.js";

/** In the last so many `failoverMs` beside a lagging root or after a crash loop, the speed must be as usual. */
export const AFTERMATH_FAILOVERS = 2;

/** The figures of one fault. After failed logins, they count from the time at which logins work again. */
export interface ServiceFigures {
  readonly what: string;
  readonly start: RecordOf<"observing">;
  readonly lengthMs: number;
  /** The longest time from a call of a healthy replica until that call, or a later one, had succeeded. */
  readonly waitsMs: Readonly<Record<Service, number>>;
  /** How long after the store's return all services had returned, and all calls from before it had ended. */
  readonly behindStoreMs: number;
  readonly failedCalls: number;
  /** The median task of the aftermath, and that of the run's calm times. Null without such tasks. */
  readonly taskMs: number | null;
  readonly usualTaskMs: number | null;
  /** The slowest invocation of the aftermath. */
  readonly invocationMs: number;
  readonly rootChanges: number;
  readonly locksLost: number;
  readonly singletonsLost: number;
  /** How often a healthy replica warned that it isolates invocations. */
  readonly isolations: number;
}

type Call = RecordOf<"timed">;

/** A singleton writes ten times a second. */
const SINGLETON_SILENCE_MS = 3_000;

export function serviceFiguresOf(history: History): ServiceFigures[] {
  return history
    .of("observing")
    .map((start, place) => measure(history, start, history.of("observed")[place]?.atMs ?? history.endMs));
}

function measure(history: History, start: RecordOf<"observing">, endMs: number): ServiceFigures {
  const span: Span = [start.atMs, endMs];
  const isDuring = ({ atMs }: AppRecord): boolean => includes(span, atMs);
  const isHealthy = ({ process }: AppRecord): boolean => start.healthy.includes(process);
  const logged = (name: string): AppRecord[] =>
    history.of("logged").filter((each) => each.event === name && isDuring(each));
  const callsOf = (service: Service): Call[] => history.of("timed").filter((call) => call.service === service);
  const waitOf = (service: Service): Span =>
    longest(start.healthy.flatMap((replica) => waitsIn(span, callsOf(service), replica)));
  const aftermath: Span = [endMs - AFTERMATH_FAILOVERS * history.plan.failoverMs, endMs];
  const lateDurationsOf = (service: Service): number[] =>
    callsOf(service)
      .filter((call) => isHealthy(call) && includes(aftermath, call.calledMs))
      .map(durationOf);
  const usualTasks = callsOf("task").filter(({ calledMs, atMs }) => history.calm.covers([calledMs, atMs]));
  const calls = history.of("timed").filter((call) => isHealthy(call) && overlaps(span, [call.calledMs, call.atMs]));
  const [, storeBackMs] = waitOf("store");
  const [, allBackMs] = longest(SERVICES.map(waitOf));
  const heldUntilMs = calls.filter(({ calledMs }) => calledMs < storeBackMs).map(({ atMs }) => atMs);
  return {
    what: history.of("fault").findLast(({ atMs }) => atMs <= start.atMs)?.what ?? "",
    start,
    lengthMs: lengthOf(span),
    waitsMs: Object.fromEntries(SERVICES.map((each) => [each, lengthOf(waitOf(each))])) as Record<Service, number>,
    behindStoreMs: Math.max(storeBackMs, allBackMs, ...heldUntilMs) - storeBackMs,
    failedCalls: calls.filter(({ error }) => error !== null).length,
    taskMs: median(lateDurationsOf("task")),
    usualTaskMs: median(usualTasks.map(durationOf)),
    invocationMs: Math.max(0, ...lateDurationsOf("invocation")),
    rootChanges: logged("app.leading").length,
    locksLost: history.of("lockLost").filter(isDuring).filter(isHealthy).length,
    singletonsLost: singletonsLostIn(history.of("singletonWrote").filter(isDuring), endMs),
    isolations: logged("actors.isolating").filter(isHealthy).length,
  };
}

/** A replica that has recorded no call has waited all the time. */
function waitsIn(span: Span, calls: readonly Call[], replica: string): Span[] {
  const [fromMs, toMs] = span;
  const own = calls.filter(({ process, calledMs, atMs }) => process === replica && atMs >= fromMs && calledMs <= toMs);
  if (own.length === 0) return [span];
  return own.map(({ calledMs }) => {
    const served = own.find((later) => later.error === null && later.calledMs >= calledMs);
    return [Math.max(calledMs, fromMs), Math.min(served?.atMs ?? Infinity, toMs)];
  });
}

/** Counts the tokens that were replaced or fell silent. */
function singletonsLostIn(writes: readonly RecordOf<"singletonWrote">[], endMs: number): number {
  const last = writes.at(-1);
  const tokens = new Set(writes.map(({ token }) => token));
  if (last !== undefined && endMs - last.atMs < SINGLETON_SILENCE_MS) tokens.delete(last.token);
  return tokens.size;
}

function includes([fromMs, toMs]: Span, atMs: number): boolean {
  return fromMs <= atMs && atMs <= toMs;
}

function durationOf({ calledMs, atMs, error }: Call): number {
  return error === null ? atMs - calledMs : Infinity;
}

function longest(spans: readonly Span[]): Span {
  return spans.reduce((most, span) => (lengthOf(span) > lengthOf(most) ? span : most), [0, 0]);
}

function median(values: readonly number[]): number | null {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? null;
}
