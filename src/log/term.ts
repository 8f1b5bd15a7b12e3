/** One holding of a log, as its user has it. */
import { TermOverError } from "../base/errors.js";
import { guardedController } from "../base/guarded-signal.js";
import { callListener, surface } from "../base/mishaps.js";
import { assertToken } from "../tree/protocol/path.js";
import type { Subscription } from "../tree/transport/transport.js";
import type { Decide } from "./decisions.js";
import type { Member, Predecessor } from "./member.js";

/** While it lasts, this process leads: at most one does at a time. */
export interface Term {
  /** Name of the log. */
  readonly log: string;
  /** Grows from term to term, also when the log was lost and made anew: about the time at which it began, milliseconds since 1970. */
  readonly number: number;
  /** The `number` of the term before this one; 0 for the first. */
  readonly follows?: number;
  /** This term's fencing token: larger than all that were given out before. Whatever checks it is safe from former leaders. */
  readonly token: number;
  /** The `id` under which this process has stood for the log. */
  readonly holder: string;
  /** How many records of the log have counted so far. */
  readonly index: number;
  /** How long what a process holds is kept for it without a word, milliseconds, unless somebody wants it otherwise: that of the log. */
  readonly leaseMs: number;
  /**
   * Aborts as soon as this process is not sure any more to be the only one that leads; a little later others may. Pass it to
   * whatever only a leader may do. It also aborts when the `signal` of `elect` does; the term then lasts until the loop body ends.
   */
  readonly signal: AbortSignal;
  /** Whether nobody else can lead at this moment. It may become true again after an outage, unlike `signal`. */
  readonly isSure: boolean;
  /** Resolves when this process resigns or learns that it has lost the term, which can be late. Stop work by `signal`. */
  readonly ended: Promise<void>;
  /** Calls back whenever `isSure` changes. */
  onSurety(listener: (isSure: boolean) => void): Subscription;
  /**
   * Decides something on the state that the log keeps, and answers when everybody who reads the log comes to the same result.
   * The function runs at once; it must depend on its arguments alone, and change none of them.
   *
   * @throws TermOverError with what is known if the term ends first, LogBusyError, UnsupportedPayloadError,
   * PayloadTooLargeError, and whatever the function throws
   * @example
   * ```ts
   * async function count(term: Term): Promise<number> {
   *   return term.decide((tables) => {
   *     const visits = Number(tables.get("counters", "visits") ?? 0) + 1;
   *     return { changes: [{ table: "counters", key: "visits", value: visits }], result: visits };
   *   });
   * }
   * ```
   */
  decide<Result>(decide: Decide<Result>): Promise<Result>;
  /** Somebody has shown a term of this number or more, whom no log has elected: the next term of this process will be higher. */
  outranked(term: number): void;
  /** Ends the term: another candidate takes over at once, the one of the name `to` if it is given and there. */
  resign(options?: ResignOptions): void;
}

export interface ResignOptions {
  /** `id` of the candidate that is to lead next. @default the first candidate to take over */
  readonly to?: string;
}

/** Resolves when the term has ended, or earlier if its election's signal asks the leader to finish. */
export function endRequested(term: Term): Promise<void> {
  return term instanceof HeldTerm ? Promise.race([term.ended, term.endRequested]) : term.ended;
}

/** Returns the leader before this term if it was replaced without having resigned, so that its process may have died. */
export function predecessorOf(term: Term): Predecessor | null {
  return term instanceof HeldTerm ? term.predecessor : null;
}

/**
 * Whether the log confirms the term's writes. It differs from `isSure` only after a suspected root was replaced (L10).
 * The `signal` and `onSurety` of such a term follow this value.
 */
export function isConfirmed(term: Term): boolean {
  return term instanceof HeldTerm ? term.isConfirmed : term.isSure;
}

/** Whether the log commits the term's writes, however slowly. Another process may lead meanwhile (L13). */
export function isProgressing(term: Term): boolean {
  return term instanceof HeldTerm ? term.isProgressing : term.isSure;
}

/** Calls back whenever `isProgressing` changes while the term lasts. */
export function onProgress(term: Term, listener: (isProgressing: boolean) => void): Subscription {
  return term instanceof HeldTerm ? term.onProgress(listener) : term.onSurety(listener);
}

export class HeldTerm implements Term {
  readonly log: string;
  readonly number: number;
  readonly follows: number;
  readonly token: number;
  readonly holder: string;
  readonly ended: Promise<void>;
  readonly endRequested: Promise<void>;
  readonly predecessor: Predecessor | null;
  readonly #member: Member;
  readonly #controller = guardedController("a term");
  readonly #listeners = new Set<(isSure: boolean) => void>();
  readonly #progressListeners = new Set<(isProgressing: boolean) => void>();
  #end!: () => void;
  #requestEnd!: () => void;
  #wasSure = true;
  #wasProgressing = true;
  #isOver = false;

  constructor(log: string, member: Member) {
    this.log = log;
    this.#member = member;
    this.number = member.place.term;
    this.follows = member.place.follows ?? 0;
    this.token = member.place.token;
    this.holder = member.candidate;
    this.predecessor = member.predecessor;
    this.ended = new Promise((resolve) => (this.#end = resolve));
    this.endRequested = new Promise((resolve) => (this.#requestEnd = resolve));
  }

  get index(): number {
    return this.#member.place.index;
  }

  get leaseMs(): number {
    return this.#member.leaseMs;
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get isSure(): boolean {
    return this.#isHeld && this.#member.isSure;
  }

  get isConfirmed(): boolean {
    return this.#isHeld && this.#member.isConfirmed;
  }

  get isProgressing(): boolean {
    return this.#isHeld && this.#member.isProgressing;
  }

  onProgress(listener: (isProgressing: boolean) => void): Subscription {
    this.#progressListeners.add(listener);
    return { unsubscribe: () => void this.#progressListeners.delete(listener) };
  }

  onSurety(listener: (isSure: boolean) => void): Subscription {
    const call = (isSure: boolean): void => listener(isSure);
    this.#listeners.add(call);
    return { unsubscribe: () => void this.#listeners.delete(call) };
  }

  decide<Result>(decide: Decide<Result>): Promise<Result> {
    return this.#isHeld ? this.#member.decide(decide) : Promise.reject(new TermOverError(this.log, "notStarted"));
  }

  outranked(term: number): void {
    this.#member.outranked(term);
  }

  resign({ to = "" }: ResignOptions = {}): void {
    if (to !== "") assertToken("to", to);
    if (this.#isHeld) this.#member.resign(to);
  }

  /** Asks the leader to finish its work. The term goes on. */
  requestEnd(): void {
    this.#controller.abort(new TermOverError(this.log));
    this.#requestEnd();
  }

  /** Looks at what has become of it. */
  look(): void {
    if (this.#isOver) return;
    const isSure = this.isConfirmed;
    if (!isSure) this.#controller.abort(new TermOverError(this.log));
    this.#isOver = !this.#isHeld;
    if (!this.#isOver) this.#setProgressing(isSure || this.isProgressing);
    if (isSure !== this.#wasSure) this.#tell(this.#listeners, (this.#wasSure = isSure));
    if (this.#isOver) this.#end();
  }

  /** Whether it is this term in which the process holds the log. */
  get #isHeld(): boolean {
    return !this.#isOver && this.#member.isHolder && this.#member.place.term === this.number;
  }

  #setProgressing(value: boolean): void {
    if (value === this.#wasProgressing) return;
    this.#wasProgressing = value;
    this.#tell(this.#progressListeners, value);
  }

  #tell(listeners: Iterable<(value: boolean) => void>, value: boolean): void {
    for (const listener of listeners) {
      callListener(listener, value, (thrown) => surface(thrown, "a listener of a term failed"));
    }
  }
}
