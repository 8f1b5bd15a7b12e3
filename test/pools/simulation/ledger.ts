/** What callers were told and what members ran, and the invariants between the two. */
import type { BrokenRule } from "../../simulation/seed-worker.js";

export interface Order {
  readonly idempotent: boolean;
  /** Its caller cancels it, or gives it little time. */
  readonly isImpatient: boolean;
  /** Whether whoever made it still runs. */
  readonly isAwaited: () => boolean;
  readonly ranAt: string[];
  /** One for each time that it was made under its id; null while that is under way. */
  readonly ends: ({ readonly status: string; readonly text: string } | null)[];
}

export class Ledger {
  readonly orders: Order[] = [];
  readonly broken: BrokenRule[] = [];
  readonly journal: string[] = [];
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  note(text: string): void {
    this.journal.push(`${Math.round(this.#now())} ${text}`);
  }

  breaks(invariant: string, what: string): void {
    this.note(`BROKEN ${invariant}: ${what}`);
    this.broken.push({ invariant, what, atMs: this.#now() });
  }

  ran(n: number, member: string): void {
    const { ranAt, idempotent } = this.orders[n] as Order;
    if (ranAt.push(member) > 1 && !idempotent) this.breaks("at most once", `call ${n} ran at ${ranAt.join(" and ")}`);
  }

  /** `isCalm`: nothing but deploys and a bad network has happened. */
  check({ isCalm }: { readonly isCalm: boolean }): void {
    for (const [n, { ends, ranAt, isImpatient, isAwaited }] of this.orders.entries()) {
      const what = `call ${n} ran at [${ranAt.join()}], and ended as ${JSON.stringify(ends)}`;
      if (ends.includes(null) && isAwaited()) this.breaks("every call ends", what);
      if (ranAt.length > 0 && ends.every((end) => end?.status === "notStarted")) this.breaks("true outcomes", what);
      if (ends.some((end) => end?.status === "completed" && !ranAt.includes(end.text)))
        this.breaks("true outcomes", what);
      const isAnswered = ends.every((end) => end?.status === "completed" || end?.text.includes("on purpose"));
      if (isCalm && !isImpatient && !isAnswered) this.breaks("deploys lose nothing", what);
    }
  }
}
