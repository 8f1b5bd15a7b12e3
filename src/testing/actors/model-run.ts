/**
 * One run of the model: the machine on plain XState, and the retries that a host adds to it. An invocation's error that
 * no `onError` handles never reaches the machine. The invocation restarts after a backoff, or the actor is paused.
 */
import type { AnyEventObject, StateValue } from "xstate";
import { HEALTHY_MS } from "../../../machines/actors/progress.js";
import type { RetryPolicy } from "../../../machines/workflows/retry.js";
import type { ActorKind } from "../../actors/kind/actor-kind.js";
import { validateEvent } from "../../actors/shard/checks.js";
import { type AttemptRules, nextAttempt } from "../../actors/shard/steps/next-attempt.js";
import { codeOf, propertyOf } from "../../base/mishaps.js";
import { retryHintsOf } from "../../statechart/stored-error.js";
import { eventProblem } from "../../statechart/view.js";
import { PlainRun } from "../../actors/statechart/model/plain-run.js";
import type { StandIn } from "../../actors/statechart/model/stand-ins.js";
import { copyOf } from "./canonical.js";
import { identityOf, type InvocationStep, standInFor, type Step } from "./steps.js";

export const ACTOR_ID = "test";
/** The date at which the model and the hosted actor are created. */
export const START_MS = 1_700_000_000_000;
/** A longer chain of messages that an actor sends to itself counts as endless. */
const OWN_MESSAGES_MAX = 10_000;

export interface Retry {
  readonly failures: number;
  /** The time until the invocation restarts; 0 once it has. */
  readonly inMs: number;
}

export interface RunningInvocation {
  readonly standIn: StandIn;
  readonly attempt: number;
  /** It has paused the actor before. */
  readonly wasResumed: boolean;
}

/** The kind's policy without jitter, so that the model knows whether a retry comes before or after a timer. */
export function exactRetryPolicy({ settings }: ActorKind): RetryPolicy {
  return { ...settings.retry, jitter: 0 };
}

export class ModelRun {
  readonly plain: PlainRun;
  /** The state in which the actor received each message that it sent to itself in the last step. */
  receivedIn: StateValue[] = [];
  readonly #kind: ActorKind;
  readonly #rules: Pick<AttemptRules, "policy" | "countsSnoozes">;
  readonly #failed = new Map<StandIn, { readonly failures: number; readonly retryAtMs: number }>();
  /** The invocations that have paused the actor, with their failures until then. */
  readonly #resumed = new Map<StandIn, number>();
  #pausedBy: StandIn | null = null;
  #nowMs = 0;

  constructor(kind: ActorKind, input: unknown) {
    const { maxMicrosteps, systemId, actors } = kind.settings;
    this.plain = new PlainRun(kind.machine, {
      id: ACTOR_ID,
      input,
      maxMicrosteps,
      startMs: START_MS,
      systemId,
      actors,
    });
    this.#rules = { policy: exactRetryPolicy(kind), countsSnoozes: kind.settings.isRetryGiven === true };
    this.#kind = kind;
    this.#deliverOwnMessages();
  }

  get isPaused(): boolean {
    return this.#pausedBy !== null;
  }

  /** The active invocations, without those that wait for a retry. */
  get running(): readonly RunningInvocation[] {
    return this.plain.invocations.flatMap((standIn) => {
      const { failures = 0, inMs = 0 } = this.#retryOf(standIn) ?? {};
      if (inMs > 0) return [];
      const attempt = (this.#resumed.get(standIn) ?? 0) + failures + 1;
      return [{ standIn, attempt, wasResumed: this.#resumed.has(standIn) }];
    });
  }

  /** One for each active invocation that has failed. */
  get retries(): readonly Retry[] {
    return this.plain.invocations.flatMap((standIn) => this.#retryOf(standIn) ?? []);
  }

  /** The time until the earliest timer or retry; null if there is none. */
  get nextWaitMs(): number | null {
    const waits = [...this.plain.timers, ...this.retries].map(({ inMs }) => inMs).filter((ms) => ms > 0);
    return waits.length === 0 ? null : Math.min(...waits);
  }

  /** All that decides how the retries go on. */
  describeRetries(): unknown {
    const invocations = this.plain.invocations.filter((each) => this.#failed.has(each) || this.#resumed.has(each));
    const describe = (each: StandIn): unknown => [this.#retryOf(each), this.#isHealthy(each), this.#resumed.get(each)];
    return [this.isPaused, invocations.map((each) => [identityOf(each), describe(each)])];
  }

  take(step: Step): void {
    if (step.type === "send") this.plain.send(copyOf(step.validated));
    else if (step.type === "invocation") this.#act(step);
    else if (step.type === "resume") this.#resume();
    else if (step.type === "wait") {
      this.#nowMs += step.ms;
      this.plain.wait(step.ms);
    }
    this.#deliverOwnMessages();
  }

  #deliverOwnMessages(): void {
    const { plain } = this;
    this.receivedIn = [];
    while (plain.messages.length > 0 && plain.failure === null && plain.snapshot.status === "active") {
      const event = this.#ownEventOf(plain.messages.shift());
      if (event === null) continue;
      this.receivedIn.push(plain.snapshot.value as StateValue);
      if (this.receivedIn.length <= OWN_MESSAGES_MAX) plain.send(event);
      else plain.failure = { thrown: new Error(`it sends over ${OWN_MESSAGES_MAX} messages to itself in a row`) };
    }
  }

  /** Null for a message to another actor, and for one that a host rejects. An asynchronous schema is skipped. */
  #ownEventOf(message: unknown): AnyEventObject | null {
    if (propertyOf(message, "kind") !== this.#kind.name || propertyOf(message, "id") !== ACTOR_ID) return null;
    const event = propertyOf(message, "event") as AnyEventObject;
    if (eventProblem(event) !== null) return null;
    const validated = validateEvent(this.#kind, copyOf(event));
    if (typeof validated === "string") return null;
    return validated instanceof Promise ? event : validated;
  }

  #act(step: InvocationStep): void {
    const running = this.running.map(({ standIn }) => standIn);
    const standIn = standInFor(running, step);
    if (standIn === undefined) return;
    if (step.isUnhandled && "error" in step.outcome) return this.#fail(standIn, step.outcome.error);
    if (this.#isHealthy(standIn)) this.#failed.delete(standIn);
    this.plain.step(() => standIn.act(copyOf(step.outcome)));
  }

  #fail(standIn: StandIn, thrown: unknown): void {
    const error = { name: "", message: "", code: codeOf(thrown), ...retryHintsOf(thrown) };
    const rules = { ...this.#rules, failures: this.#failed.get(standIn)?.failures ?? 0, random: 0 };
    const { failures, delayMs } = nextAttempt({ type: "threw", error }, rules);
    this.#failed.set(standIn, { failures, retryAtMs: this.#nowMs + Math.max(1, delayMs ?? 0) });
    if (delayMs === null) this.#pausedBy = standIn;
  }

  #resume(): void {
    if (this.#pausedBy !== null) this.#resumed.set(this.#pausedBy, this.#failed.get(this.#pausedBy)?.failures ?? 0);
    this.#pausedBy = null;
    this.#failed.clear();
  }

  #retryOf(standIn: StandIn): Retry | undefined {
    const failed = this.#failed.get(standIn);
    // A snooze leaves no trace once the invocation runs again.
    if (failed?.failures === 0 && failed.retryAtMs <= this.#nowMs) return undefined;
    return failed && { failures: failed.failures, inMs: Math.max(0, failed.retryAtMs - this.#nowMs) };
  }

  #isHealthy(standIn: StandIn): boolean {
    return (this.#failed.get(standIn)?.retryAtMs ?? Infinity) + HEALTHY_MS <= this.#nowMs;
  }
}
