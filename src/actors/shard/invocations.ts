/** The running promises, callbacks and observables of one actor. They follow its committed record. */
import type { AnyEventObject } from "xstate";
import { isInvoked, retryOf } from "../../../machines/actors/progress.js";
import type { Measured } from "../../node/options/instruments.js";
import type { Meta } from "../../protocol/messages.js";
import { invocationName } from "../../statechart/durable-persist.js";
import { createInvocation, type InvocationSpec, type RunningInvocation } from "../../statechart/invocation.js";
import type { InvocationAttempt } from "../kind/attempt.js";
import type { ShardContext } from "./context.js";
import { type ActorRecord, invocationKey } from "./record.js";
import type { Input } from "./steps.js";
import { endInvocation } from "./tracing.js";

export interface InvocationsPort {
  report(input: Extract<Input, { type: "report" }>): void;
  complain(name: string, thrown: unknown): void;
}

interface Known {
  readonly spec: InvocationSpec;
  /** The headers of the step that started it, if that was on this host. All its attempts continue that trace. */
  readonly meta: Meta | null;
}

interface Running {
  readonly invocation: RunningInvocation;
  readonly measured: Measured | undefined;
}

export class Invocations {
  readonly #context: ShardContext;
  readonly #port: InvocationsPort;
  readonly #known = new Map<number, Known>();
  readonly #running = new Map<number, Running>();
  #isClosed = false;

  constructor(context: ShardContext, port: InvocationsPort) {
    this.#context = context;
    this.#port = port;
  }

  get size(): number {
    return this.#running.size;
  }

  /** Each restore announces the active invocations again; those that are known keep running. */
  add(spec: InvocationSpec, record: ActorRecord, meta: Meta | null): void {
    const before = this.#known.get(spec.serial);
    const known = { spec, meta: before?.meta ?? meta };
    this.#known.set(spec.serial, known);
    if (before !== undefined) return;
    if (record.pause === null && retryOf(record, spec.serial)?.isStarted !== false) this.#start(known, record);
  }

  send(serial: number, event: AnyEventObject): void {
    this.#running.get(serial)?.invocation.send(event);
  }

  stop(serial: number): void {
    const running = this.#running.get(serial);
    this.#running.delete(serial);
    running?.invocation.stop();
    running?.measured?.end({ status: "cancelled" });
  }

  /** Starts and stops invocations until those run that the record calls for. */
  follow(record: ActorRecord | null): void {
    for (const [serial, known] of this.#known) {
      if (record === null || !isInvoked(record, serial)) this.stop(serial);
      else if (!this.#running.has(serial)) this.#start(known, record);
      if (record?.invocations.some((each) => each.serial === serial) !== true) this.#known.delete(serial);
    }
  }

  /** Stops all invocations, and starts no more. */
  close(): void {
    this.#isClosed = true;
    this.follow(null);
  }

  #start({ spec, meta }: Known, record: ActorRecord): void {
    if (this.#isClosed) return;
    const { kind, store, node, tracing } = this.#context;
    const details: InvocationAttempt = {
      kind: kind.name,
      id: record.id,
      idempotencyKey: invocationKey(kind.name, record, spec.serial),
      attempt: 1 + (retryOf(record, spec.serial)?.failures ?? 0),
      token: store.token,
    };
    const { incarnation } = record;
    const { serial } = spec;
    const measured = tracing?.invocation(record.id, nameOf(spec, record), details.attempt, meta);
    const invocation = createInvocation(spec, {
      details,
      node,
      system: () => (this.#known.get(serial)?.spec ?? spec).system,
      report: (report) =>
        this.#port.report({
          type: "report",
          incarnation,
          serial,
          report,
          meta: measured && endInvocation(measured, report),
        }),
      complain: (thrown) => this.#port.complain(spec.id, thrown),
    });
    this.#running.set(serial, { invocation, measured });
    if (measured === undefined) invocation.start();
    else measured.run(() => invocation.start());
  }
}

function nameOf({ serial, id }: InvocationSpec, { invocations }: ActorRecord): string {
  const entry = invocations.find((each) => each.serial === serial);
  return entry === undefined ? id : invocationName(entry);
}
