/** The running promises, callbacks and observables of one actor. They follow its committed record. */
import type { AnyEventObject } from "xstate";
import { isInvoked, retryOf } from "../../../machines/actors/progress.js";
import {
  createInvocation,
  type InvocationReport,
  type InvocationSpec,
  type RunningInvocation,
} from "../../statechart/invocation.js";
import type { InvocationAttempt } from "../kind/attempt.js";
import type { ShardContext } from "./context.js";
import { type ActorRecord, invocationKey } from "./record.js";

export interface InvocationsPort {
  report(incarnation: string, serial: number, report: InvocationReport): void;
  complain(name: string, thrown: unknown): void;
}

export class Invocations {
  readonly #context: ShardContext;
  readonly #port: InvocationsPort;
  readonly #specs = new Map<number, InvocationSpec>();
  readonly #running = new Map<number, RunningInvocation>();
  #isClosed = false;

  constructor(context: ShardContext, port: InvocationsPort) {
    this.#context = context;
    this.#port = port;
  }

  get size(): number {
    return this.#running.size;
  }

  /** Each restore announces the active invocations again; those that are known keep running. */
  add(spec: InvocationSpec, record: ActorRecord): void {
    const isKnown = this.#specs.has(spec.serial);
    this.#specs.set(spec.serial, spec);
    if (isKnown) return;
    if (record.pause === null && retryOf(record, spec.serial)?.isStarted !== false) this.#start(spec, record);
  }

  send(serial: number, event: AnyEventObject): void {
    this.#running.get(serial)?.send(event);
  }

  stop(serial: number): void {
    const running = this.#running.get(serial);
    this.#running.delete(serial);
    running?.stop();
  }

  /** Starts and stops invocations until those run that the record calls for. */
  follow(record: ActorRecord | null): void {
    for (const [serial, spec] of this.#specs) {
      if (record === null || !isInvoked(record, serial)) this.stop(serial);
      else if (!this.#running.has(serial)) this.#start(spec, record);
      if (record?.invocations.some((each) => each.serial === serial) !== true) this.#specs.delete(serial);
    }
  }

  /** Stops all invocations, and starts no more. */
  close(): void {
    this.#isClosed = true;
    this.follow(null);
  }

  #start(spec: InvocationSpec, record: ActorRecord): void {
    if (this.#isClosed) return;
    const { kind, store, node } = this.#context;
    const details: InvocationAttempt = {
      kind: kind.name,
      id: record.id,
      idempotencyKey: invocationKey(kind.name, record, spec.serial),
      attempt: 1 + (retryOf(record, spec.serial)?.failures ?? 0),
      token: store.token,
    };
    const { incarnation } = record;
    const running = createInvocation(spec, {
      details,
      node,
      system: () => (this.#specs.get(spec.serial) ?? spec).system,
      report: (report) => this.#port.report(incarnation, spec.serial, report),
      complain: (thrown) => this.#port.complain(spec.id, thrown),
    });
    this.#running.set(spec.serial, running);
    running.start();
  }
}
