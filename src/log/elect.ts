/** Elections: of all processes that stand for a name, one leads at a time. */
import type { Settlers } from "../base/async/settlers.js";
import { onAbort } from "../base/shared-listeners.js";
import { abortSignal, delayOrNone, known, positiveInteger, withMethods } from "../base/option-checks.js";
import { assertPath, assertToken } from "../tree/protocol/path.js";
import { type Clock, type Random, randomId } from "../base/time/clock.js";
import { realClock } from "../base/time/real-clock.js";
import { steadyClock } from "../base/time/steady-clock.js";
import type { Log } from "./log.js";
import { type Leader, leaderOf } from "./leader.js";
import { Member, type MemberOptions } from "./member.js";
import { HeldTerm, type Term } from "./term.js";
import type { LeaderHints } from "./leader-hints.js";

export interface ElectOptions {
  /** What the candidates agree by: all of them use the same, such as `jetStreamLog(transport)`. */
  readonly log: Log;
  /** Names this candidate to others, and is what a holder may resign to. @default a random one */
  readonly id?: string;
  /**
   * Ends the candidacy gracefully. If this process leads, the term's signal aborts, and the process keeps its leadership
   * until the loop body has ended or `drainTimeoutMs` has passed.
   */
  readonly signal?: AbortSignal;
  /** How long the loop body may run after `signal` aborts before another candidate takes over, in milliseconds. @default 10_000 */
  readonly drainTimeoutMs?: number;
  /** Records from one snapshot to the next: fewer if they take 16 MiB, more while they take less than the snapshot. @default 1_000 */
  readonly snapshotEvery?: number;
  /** Decisions that may wait for the log at a time; more are refused. @default 65_536 */
  readonly decisionsMax?: number;
  /** The source of time and timers, which tests replace with a virtual clock. @default the process's real time */
  readonly clock?: Clock;
  /** The source of random numbers for ids and jitter, which tests replace with a seeded one. @default Math.random */
  readonly random?: Random;
}

/** The terms in which this process leads, one after the other. Asking for the next one ends the present one. */
export interface Election extends AsyncIterableIterator<Term>, AsyncDisposable {
  /** Null while nobody leads, or before it is known. */
  readonly leader: Leader | null;
  /** Somebody has shown a term of this number or more: the next one here will be higher. */
  outranked(term: number): void;
  /** Resigns, and stands no more. */
  close(): Promise<void>;
}

/** How long `close` waits until the log has taken the resignation, milliseconds. Others would wait longer without it. */
const FAREWELL_MS = 2_000;

const OPTIONS = ["log", "id", "signal", "drainTimeoutMs", "snapshotEvery", "decisionsMax", "clock", "random"] as const;

/**
 * Stands for election: yields a term whenever this process leads. What is done in the body is done by one process at a time,
 * as long as it ends with the term's signal. Leaving the loop resigns, and another candidate takes over at once.
 *
 * @throws InvalidOptionError, InvalidPathError; the loop throws what keeps this process from using the log
 * @example
 * ```ts
 * const log = memoryLog();
 * for await (const term of elect("billing", { log })) {
 *   await bill(term.signal);
 * }
 *
 * async function bill(signal: AbortSignal): Promise<void> {
 *   while (!signal.aborted) await new Promise((resolve) => setTimeout(resolve, 1_000));
 * }
 * ```
 */
export function elect(name: string, options: ElectOptions): Election {
  return electWithHints(name, options, undefined);
}

/** As `elect`, for a candidate that knows more than its log says. */
export function electWithHints(name: string, options: ElectOptions, hints: LeaderHints | undefined): Election {
  assertPath("name", name);
  known("options", options, OPTIONS);
  const { random = Math.random, clock = realClock } = options;
  const { id = randomId(random, 8), signal, log } = options;
  withMethods("log", log, ["open"]);
  assertToken("id", id);
  const drainTimeoutMs = drainTimeoutOf(options);
  const election = new RunningElection({
    log,
    name,
    id: `${id}:${randomId(random, 12)}`,
    candidate: id,
    hints,
    clock: steadyClock(clock),
    random,
    snapshotEvery: positiveInteger("snapshotEvery", options.snapshotEvery ?? 1_000),
    decisionsMax: positiveInteger("decisionsMax", options.decisionsMax ?? 65_536),
  });
  if (signal !== undefined) election.endWith(abortSignal("signal", signal), drainTimeoutMs);
  return election;
}

/** Makes a candidate read its log now, for example at the news that the leader has resigned. Some backends only poll. */
export function checkLog(election: Election): void {
  if (election instanceof RunningElection) election.checkLog();
}

/** Validates the option that both kinds of election have. @throws InvalidOptionError */
export function drainTimeoutOf({ drainTimeoutMs = 10_000 }: Pick<ElectOptions, "drainTimeoutMs">): number {
  return delayOrNone("drainTimeoutMs", drainTimeoutMs);
}

const DONE = { done: true, value: undefined } as const;

type Next = IteratorResult<Term, undefined>;

interface Waiting extends Settlers<Next> {
  readonly promise: Promise<Next>;
}

class RunningElection implements Election {
  readonly #options: Omit<MemberOptions, "changed">;
  #member: Member | null = null;
  #term: HeldTerm | null = null;
  /** Whoever waits for the next term. */
  #waiting: Waiting | null = null;
  #forgetSignal = (): void => {};
  /** Set if the signal aborted during a term. It bounds the wait for the loop body. */
  #drainTimer: object | null = null;
  #closing: Promise<void> | null = null;
  /** Called when the log may have taken the resignation. */
  #looked = (): void => {};

  constructor(options: Omit<MemberOptions, "changed">) {
    this.#options = options;
  }

  endWith(signal: AbortSignal, drainTimeoutMs: number): void {
    if (signal.aborted) this.#closing = Promise.resolve();
    else this.#forgetSignal = onAbort(signal, () => this.#drain(drainTimeoutMs));
  }

  checkLog(): void {
    this.#member?.checkLog();
  }

  get leader(): Leader | null {
    return this.#member === null ? null : leaderOf(this.#member);
  }

  outranked(term: number): void {
    this.#open().outranked(term);
  }

  next(): Promise<Next> {
    if (this.#drainTimer !== null) return this.return();
    if (this.#closing !== null) return Promise.resolve(DONE);
    if (this.#waiting !== null) return this.#waiting.promise;
    const waiting = (this.#waiting = newWaiting());
    this.#term?.resign();
    this.#open().stand(true);
    return waiting.promise;
  }

  async return(): Promise<Next> {
    await this.close();
    return DONE;
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #open(): Member {
    return (this.#member ??= new Member({ ...this.#options, changed: () => this.#look() }));
  }

  /** Asks the loop body to end, and keeps the term until it has: the loop then calls `next` or `return`. */
  #drain(timeoutMs: number): void {
    const close = (): void => void this.close();
    const term = this.#term;
    if (term === null || this.#waiting !== null) return close();
    this.#drainTimer = this.#options.clock.setTimeout(close, timeoutMs);
    void term.ended.then(close);
    term.requestEnd();
  }

  async #close(): Promise<void> {
    this.#forgetSignal();
    if (this.#drainTimer !== null) this.#options.clock.clearTimeout(this.#drainTimer);
    this.#waiting?.resolve(DONE);
    this.#waiting = null;
    this.#member?.stand(false);
    await this.#farewell();
    await this.#member?.close();
    this.#term?.look();
  }

  /** Until the log has taken the resignation. */
  #farewell(): Promise<void> {
    const { clock } = this.#options;
    return new Promise((resolve) => {
      const timer = clock.setTimeout(resolve, FAREWELL_MS);
      this.#looked = () => {
        if (this.#member?.isResigning === true) return;
        clock.clearTimeout(timer);
        resolve();
      };
      this.#looked();
    });
  }

  /** Something has changed. */
  #look(): void {
    this.#term?.look();
    this.#looked();
    const member = this.#member;
    if (member === null) return;
    if (this.#waiting === null) this.#rest(member);
    else if (member.error !== null) this.#fail(this.#waiting, member.error);
    else if (member.isHolder && member.isConfirmed) this.#lead(this.#waiting, member);
  }

  /** Whoever has lost a term does not lead again before the next one is asked for. */
  #rest(member: Member): void {
    if (!member.isHolder && member.isStanding) member.stand(false);
  }

  #lead(waiting: Waiting, member: Member): void {
    this.#waiting = null;
    this.#term = new HeldTerm(this.#options.name, member);
    waiting.resolve({ done: false, value: this.#term });
  }

  /** A loop that fails does not end its iterator. */
  #fail(waiting: Waiting, error: Error): void {
    this.#waiting = null;
    waiting.reject(error);
    void this.close();
  }
}

function newWaiting(): Waiting {
  let [resolve, reject]: [Waiting["resolve"], Waiting["reject"]] = [() => {}, () => {}];
  const promise = new Promise<Next>((...settle) => ([resolve, reject] = settle));
  return { promise, resolve, reject };
}
