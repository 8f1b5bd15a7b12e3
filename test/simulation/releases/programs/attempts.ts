/** Records the attempts of tasks or of workflow steps, as their handlers see them. */
import type { Clock } from "../../../../src/index.js";
import { Effects, Sequences } from "../measures.js";

export interface Attempt {
  readonly job: number;
  /** 0 for a task. */
  readonly step: number;
  readonly attempt: number;
  /** What the handler would give to a service that ignores duplicates: a task's id, or a step's idempotency key. */
  readonly key: string;
}

/** Above every policy's limit. */
const ATTEMPTS_PER_STEP = 1_000;

export class Attempts {
  readonly effects = new Effects();
  /** The times from a failure to the second attempt. */
  readonly firstDelaysMs: number[] = [];
  /** The times from a failure to each later attempt. */
  readonly laterDelaysMs: number[] = [];
  readonly #clock: Clock;
  readonly #order = new Sequences();
  readonly #failedAtMs = new Map<string, number>();
  readonly #steps = new Set<string>();
  readonly #keys = new Set<string>();
  readonly #stepsWithKeys = new Set<string>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Attempts that began after a later attempt or step of their job. */
  get outOfOrder(): number {
    return this.#order.outOfOrder;
  }

  /** Keys that a step got after its first one. */
  get changedKeys(): number {
    return this.#stepsWithKeys.size - this.#steps.size;
  }

  /** Steps that got another step's key. */
  get sharedKeys(): number {
    return this.#stepsWithKeys.size - this.#keys.size;
  }

  started({ job, step, attempt, key }: Attempt): void {
    const name = `${job}/${step}`;
    this.effects.record(`${name} ${attempt}`);
    this.#order.record(String(job), step * ATTEMPTS_PER_STEP + attempt);
    this.#steps.add(name);
    this.#keys.add(key);
    this.#stepsWithKeys.add(`${name} ${key}`);
    const failedAtMs = this.#failedAtMs.get(name);
    if (failedAtMs === undefined) return;
    this.#failedAtMs.delete(name);
    (attempt <= 2 ? this.firstDelaysMs : this.laterDelaysMs).push(this.#clock.now() - failedAtMs);
  }

  failed({ job, step }: Attempt): void {
    this.#failedAtMs.set(`${job}/${step}`, this.#clock.now());
  }
}
