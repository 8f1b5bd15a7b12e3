/**
 * Cancels statements that were given up while they waited for a lock. The server does not notice that their connections
 * are closed, so behind a long lock each retry would keep one more of its connections, until none is left.
 *
 * A statement is found by a comment at its start. Unlike a process id, that also works behind a pooler, and never names a
 * later statement. Other waits are left alone: cancelling the wait for a synchronous standby would publish the commit.
 */
import { randomUUID } from "node:crypto";
import type { Checkout } from "./checkout.js";

const CANCEL = `
  select pg_cancel_backend(pid) from pg_stat_activity
  where wait_event_type = 'Lock' and substring(query from '^/[*] [^ ]+ [*]/') = any (string_to_array($1, ','))`;
/** It is short, because the connection may be silent and other work waits for it. */
const CANCEL_MS = 1_000;

/** Lends a connection to `work`. */
type Lender = (work: (checkout: Checkout) => Promise<unknown>) => Promise<unknown>;

export class AbandonedStatements {
  readonly #lend: Lender;
  readonly #prefix = randomUUID();
  #count = 0;
  readonly #labels: string[] = [];
  #isCancelling = false;

  constructor(lend: Lender) {
    this.#lend = lend;
  }

  /** Returns the comment with which the next statement must begin. */
  nextLabel(): string {
    return `/* ${this.#prefix}:${++this.#count} */`;
  }

  /** Makes one attempt, in the background. */
  cancel(label: string): void {
    this.#labels.push(label);
    if (!this.#isCancelling) void this.#cancelAll();
  }

  async #cancelAll(): Promise<void> {
    this.#isCancelling = true;
    while (this.#labels.length > 0) {
      const labels = this.#labels.splice(0).join(",");
      await this.#lend((checkout) => checkout.query(CANCEL, [labels], CANCEL_MS)).catch(() => {});
    }
    this.#isCancelling = false;
  }
}
