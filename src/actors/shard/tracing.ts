/**
 * Reports the steps and invocations of a shard's actors to the node's `telemetry`. A step is reported after its commit,
 * so a step that is rolled back and taken again has one span.
 */
import { isSnooze } from "../../tasks/worker/snooze.js";
import type { Instruments, Measured } from "../../tree/node/options/instruments.js";
import type { Meta } from "../../tree/protocol/messages.js";
import type { InvocationReport } from "../statechart/invocation.js";
import { innermostStates } from "../../statechart/view.js";
import type { ActorRecord } from "./steps/record.js";
import type { Cause } from "./steps/steps.js";

export class Tracing {
  readonly #instruments: Instruments;
  readonly #path: string;
  readonly #kind: string;

  /** `path` is that of the host's node. */
  constructor(instruments: Instruments, path: string, kind: string) {
    this.#instruments = instruments;
    this.#path = path;
    this.#kind = kind;
  }

  /** Calls `runEffects` within the span of a committed step, and gives it the headers that continue the trace. */
  step(record: ActorRecord, cause: Cause, nowMs: number, runEffects: (meta: Meta | null) => void): void {
    const measured = this.#beginStep(record.id, cause, Math.max(0, nowMs - record.updatedAtMs));
    if (measured === undefined) return runEffects(cause.meta ?? null);
    measured.run(() => runEffects(measured.meta));
    measured.end({ status: "completed", states: innermostStates(record.states) });
  }

  /** Records a step that has no caller to fail, once its failure is committed. */
  failedStep(id: string, cause: Cause, thrown: unknown): void {
    this.#beginStep(id, cause, 0)?.fail(thrown);
  }

  /** Begins the span of one attempt of an invocation.  */
  invocation(id: string, name: string, attempt: number, meta: Meta | null): Measured | undefined {
    const about = `${this.#kind}/${id}`;
    return this.#instruments.begin({ kind: "invocation", name, path: this.#path, about, meta, attempt });
  }

  #beginStep(id: string, { source, event, meta }: Cause, queuedMs: number): Measured | undefined {
    return this.#instruments.begin({
      kind: source === "message" ? "actorMessage" : "actorStep",
      name: this.#kind,
      path: this.#path,
      about: `${this.#kind}/${id}`,
      meta: meta ?? null,
      event: event.type,
      queuedMs,
    });
  }
}

/**
 * Ends the span of an invocation if this is its last report, and returns the headers for the step that follows. Earlier
 * reports begin traces of their own, because a callback may send events for as long as its actor lives.
 */
export function endInvocation(measured: Measured, report: InvocationReport): Meta | undefined {
  if (report.type === "event" || report.snapshot.status === "active") return undefined;
  const { status, error } = report.snapshot;
  if (isSnooze(error)) measured.end({ status: "released" });
  else if (status === "error") measured.fail(error);
  else measured.end({ status: "completed" });
  return measured.meta ?? undefined;
}
