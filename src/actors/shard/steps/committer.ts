/**
 * Commits the steps of a shard in groups, one commit at a time. Idempotency keys are not looked up first: the storage
 * rejects a commit that repeats one, and the steps of the affected actors are then taken again.
 *
 * CM1. Steps are committed in the order in which they were taken, each with all of its parts.
 * CM2. The effects and the answer of a step follow its commit.
 */
import { runDetached } from "../../../base/async-context.js";
import { sleep } from "../../../base/async/sleep.js";
import { shortened, surface, textOf } from "../../../base/mishaps.js";
import type { ActorKey, WriteFailure } from "../../state/state.js";
import { type ShardContext, STORAGE_RETRY_DELAYS_MS, wholeNowMs } from "../context.js";
import { ANSWERS } from "../answers/answer-expiry.js";
import { deletionKey } from "./deletion-key.js";
import type { ShardMessageOutbox } from "../messages/outbox.js";
import { type CommitPort, countFitting, DEAD_LETTERS, StepCommit } from "./step-commit.js";
import { isCall, type Step, type StepOwner } from "./steps.js";
import { WallAlarm } from "../residents/wall-alarm.js";
import { mustYield, yielded } from "../../../base/time/yielding.js";
import { withRefusals } from "../messages/asks.js";

const STEPS_MAX = 2_048;
const EXPIRE_INTERVAL_MS = 60_000;
/** An idle shard purges at least this often, because it does not know when each stored row expires. */
const IDLE_EXPIRE_INTERVAL_MS = 3_600_000;
/** How long the removal of confirmed messages waits for a commit that can carry it. */
const TRIM_DELAY_MS = 1_000;

export class Committer {
  readonly #context: ShardContext;
  readonly #outbox: ShardMessageOutbox;
  readonly #port: CommitPort;
  readonly #bytesMax: number;
  readonly #expiry: WallAlarm;
  readonly #trimming: WallAlarm;
  #queue: Step[] = [];
  #inFlight: readonly Step[] = [];
  /** After a repeated key, only the steps of the rejected commit are tried, so that new duplicates cannot starve them. */
  #stepsMax = STEPS_MAX;
  #isBusy = false;
  #isExpiryDue = false;
  #isHistoryExpiryDue = false;
  #lastExpiryMs = 0;

  constructor(context: ShardContext, outbox: ShardMessageOutbox, bytesMax: number) {
    this.#context = context;
    this.#outbox = outbox;
    this.#bytesMax = bytesMax;
    let deadLetters = context.store.counters.get(DEAD_LETTERS) ?? 0;
    let answers = context.store.counters.get(ANSWERS) ?? 0;
    this.#port = { outbox, nextDeadLetter: () => ++deadLetters, nextAnswer: () => ++answers };
    this.#trimming = new WallAlarm(context.clock, () => this.flushTrims(), { isChore: true });
    const expire = (): void => {
      this.#isExpiryDue = true;
      this.#isHistoryExpiryDue = context.recorder !== undefined;
      this.#schedule();
    };
    this.#expiry = new WallAlarm(context.clock, expire, { checkMs: EXPIRE_INTERVAL_MS, isChore: true });
    this.#expiry.setBy(context.clock.wallNow() + EXPIRE_INTERVAL_MS);
  }

  get size(): number {
    return this.#queue.length + this.#inFlight.length;
  }

  add(step: Step): void {
    const mayRefuse = (step.refusals?.length ?? 0) + (step.deadLetters?.length ?? 0) > 0;
    this.#queue.push(mayRefuse ? withRefusals(this.#context, step) : step);
    this.#schedule();
  }

  /** Resolves with true when all earlier steps are committed, and with false if the shard ends first. */
  barrier(): Promise<boolean> {
    if (this.#context.hasEnded) return Promise.resolve(false);
    return new Promise((resolve) =>
      this.add({ owner: undefined, done: () => resolve(true), abandoned: () => resolve(false) }),
    );
  }

  trimSoon(): void {
    if (!this.#context.hasEnded) this.#trimming.setBy(this.#context.clock.wallNow() + TRIM_DELAY_MS);
  }

  flushTrims(): void {
    if (this.#outbox.trims().length > 0) this.add({ owner: undefined });
  }

  /** Returns the steps that may have been stored, and those that were not. */
  stop(): { readonly unknown: readonly Step[]; readonly notStarted: readonly Step[] } {
    this.#expiry.clear();
    this.#trimming.clear();
    const steps = { unknown: this.#inFlight, notStarted: this.#queue };
    this.#inFlight = [];
    this.#queue = [];
    return steps;
  }

  #schedule(): void {
    if (this.#isBusy || this.#context.hasEnded) return;
    this.#isBusy = true;
    this.#context.clock.defer(() => void this.#work());
  }

  async #work(): Promise<void> {
    try {
      if (this.#queue.length > 0) await this.#commit();
      if (this.#isExpiryDue && !this.#context.hasEnded) await this.#expire();
      if (this.#isHistoryExpiryDue && !this.#context.hasEnded) await this.#expireHistory();
    } catch (thrown) {
      this.#context.end("failed", textOf(thrown));
    }
    this.#isBusy = false;
    if (this.#queue.length > 0 || this.#isExpiryDue || this.#isHistoryExpiryDue) this.#schedule();
  }

  async #commit(): Promise<void> {
    const context = this.#context;
    const { clock, store, signal, observer } = context;
    const steps = this.#take();
    const commit = new StepCommit(context, this.#port, steps);
    this.#expireAfter(commit);
    const startedMs = clock.now();
    for (let attempt = 0; !context.hasEnded; attempt++) {
      const outcome = await store.commit(commit);
      if (context.hasEnded) return;
      if (outcome.status === "duplicate") return this.#retake(outcome.keys);
      if (outcome.status === "committed") {
        observer.commit?.({
          steps: steps.length,
          actors: commit.actors.length,
          durationMs: clock.now() - startedMs,
        });
        this.#outbox.committed(commit.numbered, commit.trims);
        return this.#finish(steps);
      }
      const delayMs = outcome.status === "failed" ? STORAGE_RETRY_DELAYS_MS[attempt] : undefined;
      if (delayMs === undefined) return this.#fail(outcome);
      await sleep(clock, delayMs, signal);
    }
  }

  #take(): readonly Step[] {
    const count = countFitting(this.#queue, this.#stepsMax, this.#bytesMax);
    this.#stepsMax = STEPS_MAX;
    return (this.#inFlight = this.#queue.splice(0, count)); // CM1
  }

  /** Returns a promise if it has to yield between the actions of two steps. Meanwhile the later steps count as in flight. */
  #finish(steps: readonly Step[], hasYielded = false): Promise<void> | undefined {
    const { kind, logger, observer, clock } = this.#context;
    this.#inFlight = [];
    let mayYield = !hasYielded;
    for (const step of steps) {
      if (mayYield && (step.effects?.length ?? 0) > 0 && !this.#context.hasEnded && mustYield(clock))
        return this.#finishLater(steps.slice(steps.indexOf(step)));
      mayYield = step.isJoined !== true;
      runDetached(() => step.owner?.committed(step)); // CM2
      this.#complete(step);
      for (const { id, reason } of step.deadLetters ?? []) {
        const text = shortened(`a message for the actor ${shortened(id, 100)} became a dead letter: ${reason}`);
        logger.warn({ event: "actor.deadLetter", kind: kind.name, id }, text);
        observer.count?.("deadLetter");
      }
    }
    return undefined;
  }

  /** What follows one actor's step must not end the shard of the others. */
  #complete(step: Step): void {
    try {
      step.done?.();
    } catch (thrown) {
      surface(thrown, `the end of a step of the actor kind ${this.#context.kind.name}`);
      if (isCall(step.input)) step.input.reject(thrown);
    }
  }

  async #finishLater(steps: Step[]): Promise<void> {
    this.#inFlight = steps;
    await yielded("action");
    if (!this.#context.hasEnded) await this.#finish(steps, true);
  }

  /** Takes the steps of the actors with a repeated key again, in their places among the other steps (CM1). */
  #retake(repeated: readonly ActorKey[]): void {
    const names = new Set(repeated.map(({ id, key }) => `${id}\0${key}`));
    const [rejected, later] = [this.#inFlight, this.#queue];
    const owners = new Set<StepOwner>();
    for (const { owner, input } of [...rejected, ...later]) {
      if (owner === undefined || !isCall(input) || input.key === undefined) continue;
      const keys = input.type === "delete" ? [input.key, deletionKey(input.key)] : [input.key];
      if (!keys.some((key) => names.has(`${owner.id}\0${key}`))) continue;
      input.isDuplicate = true;
      owners.add(owner);
    }
    this.#inFlight = [];
    this.#queue = [];
    for (const owner of owners) owner.rollBack();
    const retake = (step: Step): void => {
      if (step.owner === undefined || !owners.has(step.owner)) this.#queue.push(step);
      else if (step.input !== undefined) step.owner.replay(step.input);
    };
    rejected.forEach(retake);
    this.#stepsMax = Math.max(1, this.#queue.length);
    later.forEach(retake);
    for (const owner of owners) owner.replay(undefined);
  }

  #fail(outcome: WriteFailure): void {
    if (outcome.status !== "unknown") {
      this.#queue = [...this.#inFlight, ...this.#queue];
      this.#inFlight = [];
    }
    if (outcome.status === "fenced") this.#context.end("fenced", "another host has claimed the shard");
    else this.#context.end("failed", `a commit failed: ${outcome.error.message}`);
  }

  /** A busy shard purges once a minute. An idle one purges once an hour, and when all that it wrote has expired. */
  #expireAfter({ keys, deadLetters }: StepCommit): void {
    this.#lastExpiryMs = Math.max(this.#lastExpiryMs, deadLetters[0]?.expiresAtMs ?? 0);
    for (const { expiresAtMs } of keys) this.#lastExpiryMs = Math.max(this.#lastExpiryMs, expiresAtMs);
    this.#expiry.setBy(wholeNowMs(this.#context) + EXPIRE_INTERVAL_MS);
  }

  async #expire(): Promise<void> {
    const nowMs = wholeNowMs(this.#context);
    const outcome = await this.#context.store.expire(nowMs);
    if (this.#context.hasEnded) return;
    this.#expiry.setBy(nowMs + IDLE_EXPIRE_INTERVAL_MS);
    this.#isExpiryDue = outcome.status === "committed" && outcome.hasMore;
    if (outcome.status === "failed") this.#expiry.setBy(nowMs + EXPIRE_INTERVAL_MS);
    else if (outcome.status !== "committed") this.#fail(outcome);
    else if (this.#lastExpiryMs > nowMs) this.#expiry.setBy(this.#lastExpiryMs);
  }

  async #expireHistory(): Promise<void> {
    const { kind, store } = this.#context;
    const [nowMs, keepMs] = [wholeNowMs(this.#context), kind.settings.history?.keepMs ?? Infinity];
    const outcome = await store.history?.expire(nowMs - keepMs);
    this.#isHistoryExpiryDue = outcome?.status === "committed" && outcome.hasMore;
    if (outcome === undefined || this.#context.hasEnded) return;
    if (outcome.status === "fenced" || outcome.status === "unknown") return this.#fail(outcome);
    this.#expiry.setBy(nowMs + Math.max(EXPIRE_INTERVAL_MS, keepMs));
  }
}
