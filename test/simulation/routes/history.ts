/** Records the calls, handlers and `authorize` decisions of a run, and checks the invariants between them. */
import type { BrokenRule } from "../seed-worker.js";
import type { StreamRule } from "../streams/rules.js";
import {
  type CallerName,
  hasRule,
  type Hop,
  lifetimeMsOf,
  mayGoDirect,
  REQUEST_TIMEOUT_MS,
  type Setup,
  wayOf,
} from "./setup.js";

export type Invariant =
  | StreamRule
  /** A stream between two processes that no fault has touched does not fail. */
  | "stream-survives"
  /** A call that is not idempotent starts at most once over both routes. */
  | "at-most-once"
  /** A `notStarted` call did not start. */
  | "true-outcome"
  /** Every call ends by its deadline. */
  | "settles"
  /**
   * Every rule on the way allowed the call within the ticket's lifetime plus the timeouts of the ticket request and the
   * call.
   */
  | "authorized"
  /** The handler sees the real caller. */
  | "true-caller"
  /** No call goes direct past a rule without `authorizeCacheMs`, or with a `commandId`. */
  | "stays-in-tree"
  /** A pool that is not direct uses no subject of direct routes, and causes no additional `authorize` call. */
  | "opt-in"
  /** A held member starts no handler. */
  | "held"
  /** A member runs no more handlers than its `concurrency`, also after their callers have given up. */
  | "concurrency"
  /** No call fails in `deploys` or `rootOutage`, and idle members serve at once after `overload`. */
  | "loses-nothing"
  /** Direct calls cause no message at the root. */
  | "root-is-idle"
  /** A session without calls sends nothing. */
  | "idle-is-silent"
  /** No timer or subscription outlives its node. */
  | "ends-clean"
  /** After the faults, every caller that may call directly does so again. */
  | "recovers"
  /** No exception or promise rejection goes unhandled. */
  | "no-uncaught";

export interface CallPlan {
  readonly caller: CallerName;
  readonly callerPath: string;
  readonly operation: string;
  readonly idempotent: boolean;
  readonly hasCommandId: boolean;
  readonly timeoutMs: number;
  /** Nothing that the scenario does may fail this call. */
  readonly mustComplete: boolean;
  /** False once the caller's process has been killed. */
  readonly isAwaited: () => boolean;
}

export interface CallEnd {
  readonly status: string;
  /** The member that answered, or the error's message. */
  readonly text: string;
}

export interface RecordedCall extends CallPlan {
  readonly n: number;
  readonly madeAtMs: number;
  readonly ranAt: string[];
  wentDirect: boolean;
  end: CallEnd | null;
}

/** Deadlines are checked by coarse timers. */
const TIMER_SLACK_MS = 150;

export class History {
  readonly calls: RecordedCall[] = [];
  readonly broken: BrokenRule[] = [];
  readonly journal: string[] = [];
  authorizeCalls = 0;
  readonly #setup: Setup;
  readonly #now: () => number;
  /** When each rule last allowed each caller and operation. */
  readonly #allowedAtMs = new Map<string, number>();

  constructor(setup: Setup, now: () => number) {
    this.#setup = setup;
    this.#now = now;
  }

  note(text: string): void {
    this.journal.push(`${Math.round(this.#now())} ${text}`);
  }

  breaks(invariant: Invariant, what: string): void {
    this.note(`BROKEN ${invariant}: ${what}`);
    this.broken.push({ invariant, what: `${invariant}: ${what}`, atMs: this.#now() });
  }

  add(plan: CallPlan): RecordedCall {
    const call = { ...plan, n: this.calls.length, madeAtMs: this.#now(), ranAt: [], wentDirect: false, end: null };
    this.calls.push(call);
    return call;
  }

  authorized(hop: Hop, caller: string | null, operation: string, isAllowed: boolean): void {
    this.authorizeCalls++;
    if (operation === "ft.pool.route") this.breaks("authorized", `${hop} was asked about ft.pool.route`);
    if (isAllowed) this.#allowedAtMs.set(`${hop} ${caller} ${operation}`, this.#now());
  }

  sentDirectly(n: number): void {
    const call = this.#call(n);
    call.wentDirect = true;
    if (call.hasCommandId || !mayGoDirect(this.#setup, call.caller)) this.breaks("stays-in-tree", describe(call));
  }

  started(n: number, member: string, caller: string | null): void {
    const call = this.#call(n);
    if (call.ranAt.push(member) > 1 && !call.idempotent) this.breaks("at-most-once", describe(call));
    if (caller !== call.callerPath) this.breaks("true-caller", `${describe(call)}; the handler saw ${caller}`);
    // A call may wait at its member for as long as its own timeout.
    const ageMaxMs = lifetimeMsOf(this.#setup, call.caller) + REQUEST_TIMEOUT_MS + call.timeoutMs;
    for (const hop of wayOf(this.#setup, call.caller).filter((each) => hasRule(this.#setup.hops[each]))) {
      const ageMs = this.#now() - (this.#allowedAtMs.get(`${hop} ${call.callerPath} ${call.operation}`) ?? -Infinity);
      if (ageMs > (call.wentDirect ? ageMaxMs : Number.MAX_VALUE))
        this.breaks("authorized", `${describe(call)}; ${hop} last allowed it ${Math.round(ageMs)} ms ago`);
    }
  }

  /** `resumedAtMs`: when the caller's process last woke from a pause. */
  ended(call: RecordedCall, end: CallEnd, resumedAtMs: number): void {
    call.end = end;
    const lateMs = this.#now() - Math.max(call.madeAtMs + call.timeoutMs, resumedAtMs);
    if (lateMs > TIMER_SLACK_MS) this.breaks("settles", `${describe(call)}, ${Math.round(lateMs)} ms late`);
    if (call.mustComplete && end.status !== "completed") this.breaks("loses-nothing", describe(call));
  }

  get open(): readonly RecordedCall[] {
    return this.calls.filter(({ end, isAwaited }) => end === null && isAwaited());
  }

  /** Call it last, because a handler can start after its call has ended. */
  checkOutcomes(): void {
    for (const call of this.open) this.breaks("settles", describe(call));
    for (const call of this.calls) {
      const { end, ranAt } = call;
      const isFalse =
        end?.status === "completed" ? !ranAt.includes(end.text) : end?.status === "notStarted" && ranAt.length > 0;
      if (isFalse) this.breaks("true-outcome", describe(call));
    }
  }

  #call(n: number): RecordedCall {
    const call = this.calls[n];
    if (call === undefined) throw new Error(`there is no call ${n}`);
    return call;
  }
}

export function describe({ n, caller, operation, madeAtMs, wentDirect, ranAt, end }: RecordedCall): string {
  const made = `call ${n} (${operation} by ${caller} at ${Math.round(madeAtMs)}, ${wentDirect ? "direct" : "tree"})`;
  return `${made} ran at [${ranAt.join()}]${end === null ? "" : ` and ended as ${end.status}: ${end.text}`}`;
}
