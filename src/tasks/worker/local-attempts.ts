/**
 * The attempts whose handlers have started in this node, by task. They let the node run one copy of a task at a time,
 * and use the work of an attempt that has lost its lease when the task returns.
 *
 * For a new assignment, ask `adoptable` and then `takeOutcome`. Await `turnOf` before a handler starts, and call `add`
 * when it does.
 */
import type { Assignment } from "../../../machines/tasks/requests.js";
import { sleepForLimit } from "../../base/async/sleep.js";
import { Registry } from "../../tree/calls/registry.js";
import { graceMsOf } from "../../../machines/state/grace-period.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { Endpoint } from "../../node-api/node.js";
import { firstOf } from "../../base/shared-listeners.js";

const OUTCOMES_MAX = 1_000;

export interface LocalAttempt {
  readonly id: string;
  readonly createdAtMs: number;
  readonly token: number;
  readonly attempt: number;
  readonly signal: AbortSignal;
  readonly revokedAtMs: number | null;
}

export interface Outcome {
  /** Returns what the handler returned, or throws what it threw. */
  readonly replay: () => unknown;
  readonly isFailure: boolean;
}

type KeptOutcome = Outcome & Pick<LocalAttempt, "token" | "attempt">;

export class LocalAttempts<Attempt extends LocalAttempt> {
  readonly #node: Endpoint;
  readonly #started = new Registry<Attempt>();
  /** Aborts when the started attempt of this task has ended. */
  readonly #ends = new Map<string, AbortController>();
  /** The outcomes that no root has accepted, oldest first. */
  readonly #outcomes = new Map<string, KeptOutcome>();
  /** How often each task's handler has ended after a lost lease had aborted its signal, oldest first. */
  readonly #cutShort = new Map<string, number>();

  constructor(node: Endpoint) {
    this.#node = node;
  }

  add(attempt: Attempt): void {
    this.#started.delete(attempt.id);
    this.#started.add(attempt.id, attempt);
  }

  delete(attempt: Attempt): void {
    if (this.#started.get(attempt.id) !== attempt) return;
    this.#started.delete(attempt.id);
    if (this.#ends.size === 0) return;
    this.#ends.get(attempt.id)?.abort();
    this.#ends.delete(attempt.id);
  }

  /** Returns the started attempt at the same task, unless the task was redriven or created again since. */
  adoptable({ id, firstToken }: Assignment): Attempt | undefined {
    if (firstToken === undefined) return undefined;
    const started = this.#started.get(id);
    return started !== undefined && started.token >= firstToken ? started : undefined;
  }

  keepOutcome({ id, token, attempt }: Attempt, outcome: Outcome): void {
    this.#outcomes.set(id, { ...outcome, token, attempt });
    const [oldest = ""] = this.#outcomes.keys();
    if (this.#outcomes.size > OUTCOMES_MAX) this.#outcomes.delete(oldest);
  }

  /** Records that a lost lease may have cut the handler short. Returns how often that has happened to its task here. */
  countCutShort({ id, createdAtMs }: Attempt): number {
    const key = `${createdAtMs} ${id}`;
    const count = (this.#cutShort.get(key) ?? 0) + 1;
    this.#cutShort.set(key, count);
    const [oldest = ""] = this.#cutShort.keys();
    if (this.#cutShort.size > OUTCOMES_MAX) this.#cutShort.delete(oldest);
    return count;
  }

  /** A later attempt gets no outcome: the root may have counted the failure, and only its answer was lost. */
  outcomeFor({ id, attempt, firstToken = Infinity }: Assignment): Outcome | undefined {
    const outcome = this.#outcomes.size === 0 ? undefined : this.#outcomes.get(id);
    return outcome !== undefined && outcome.token >= firstToken && outcome.attempt === attempt ? outcome : undefined;
  }

  takeOutcome(assignment: Assignment): Outcome | undefined {
    if (this.#outcomes.size === 0) return undefined;
    const outcome = this.outcomeFor(assignment);
    this.#outcomes.delete(assignment.id);
    return outcome;
  }

  /** Returns null if no earlier handler of the task runs. The wait also ends when the attempt's signal aborts. */
  turnOf(attempt: Attempt, { runMs, actor }: Assignment): Promise<void> | null {
    const earlier = this.#started.get(attempt.id);
    if (earlier === undefined) return null;
    // The root has let the task wait since the revocation.
    const waitedMs = earlier.revokedAtMs === null ? 0 : this.#node.clock.now() - earlier.revokedAtMs;
    return this.#awaitEarlier(attempt, Math.max(0, graceMsOf(runMs) - waitedMs), actor);
  }

  async #awaitEarlier({ id, attempt, signal }: Attempt, waitMs: number, actor: Assignment["actor"]): Promise<void> {
    const end = this.#ends.get(id) ?? new AbortController();
    this.#ends.set(id, end);
    const either = firstOf(end.signal, signal);
    await sleepForLimit(this.#node.clock, waitMs, either.signal);
    either.forget();
    if (either.signal.aborted) return;
    coreOf(this.#node)?.log.warn(
      { event: "task.overlapped", path: this.#node.path, task: id, attempt, ...(actor && { actor }) },
      `attempt ${attempt} of task ${id} starts beside an earlier handler that has not ended within its grace period: make the handler end when its signal aborts`,
    );
  }
}
