/** The history of a run as people read it: one list of events, and for each step the spans of time in which it ran or waited. */
import { unquotedMessage } from "../../../../machines/state/quoted-data.js";
import { hasEnded, type StepStatus } from "../../../../machines/workflows/lifecycles.js";
import type { RunChange, StepRecord } from "../../../../machines/workflows/records.js";
import type { StepState } from "../../../../machines/workflows/views.js";

export interface RunEntry {
  readonly version: number;
  readonly atMs: number;
  /** As `run.paused` or `step.failed`. */
  readonly what: string;
  readonly step?: string | undefined;
  readonly by?: string | undefined;
  readonly message?: string | undefined;
}

export interface Span {
  /** An attempt that is over has the status with which it ended; `pending` if it was interrupted. */
  readonly status: StepStatus;
  readonly fromMs: number;
  /** Null while it lasts. */
  readonly toMs: number | null;
}

/** The latest of one step. */
const SPANS_MAX = 40;

export class RunHistory {
  /** Oldest first. */
  readonly entries: RunEntry[] = [];
  readonly #steps = new Map<
    string,
    { readonly status: StepStatus; readonly token: number | undefined; readonly spans: Span[] }
  >();

  constructor(changes: readonly RunChange[]) {
    for (const { version, atMs, status, events, steps } of changes) {
      // What somebody did leads to the steps' changes, and those lead to the run's end.
      for (const { type, step, by, reason } of events)
        if (type !== "run.ended") this.entries.push({ version, atMs, what: type, step, by, message: reason });
      for (const record of steps) this.#take(record, { version, atMs });
      if (events.some(({ type }) => type === "run.ended")) this.entries.push({ version, atMs, what: `run.${status}` });
    }
  }

  /** A step that began before the first known change has one span. */
  spansOf({ id, status, startedMs, endedMs }: StepState): readonly Span[] {
    const spans = this.#steps.get(id)?.spans ?? [];
    if (spans.length > 0 || startedMs === undefined) return spans.slice(-SPANS_MAX);
    return [{ status, fromMs: startedMs, toMs: endedMs ?? null }];
  }

  #take(record: StepRecord, { version, atMs }: Pick<RunEntry, "version" | "atMs">): void {
    const { id, status, token, by, reason, error } = record;
    const before = this.#steps.get(id) ?? { status: "pending", token, spans: [] };
    if (before.status === status && before.token === token) return;
    this.#steps.set(id, { status, token, spans: before.spans });
    // Only a snooze gives a retry a reason.
    const shown = status === "retrying" && reason !== undefined ? "waiting" : status;
    moveOn(before.spans, shown, atMs);
    const message = shown === "failed" || shown === "retrying" ? unquotedMessage(error) : reason;
    this.entries.push({ version, atMs, what: `step.${shown}`, step: id, by, message });
  }
}

function moveOn(spans: Span[], status: StepStatus, atMs: number): void {
  const last = spans.at(-1);
  if (last?.toMs === null)
    spans[spans.length - 1] = { ...last, toMs: atMs, ...(last.status === "running" && { status: outcomeOf(status) }) };
  if (status !== "pending" && !hasEnded({ status })) spans.push({ status, fromMs: atMs, toMs: null });
}

function outcomeOf(status: StepStatus): StepStatus {
  if (status === "retrying") return "failed";
  return hasEnded({ status }) ? status : "pending";
}
