/**
 * Follows up the statements that were given up. The server does not notice that their connections are closed, so behind
 * a long lock or a stalled commit each retry would keep one more of its connections, until none is left.
 *
 * A statement that waits for a lock is cancelled. It is found by a comment at its start. Unlike a process id, that also
 * works behind a pooler, and never names a later statement.
 *
 * A commit is left alone: cancelling the wait for a synchronous standby would publish it. Instead, its session counts
 * against the limit of connections until it has ended.
 */
import { randomUUID } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";
import type { Checkout } from "./checkout.js";
import type { ConnectionLimit } from "./connection-limit.js";
import { OWN_SESSIONS } from "./own-sessions.js";
import { pgClientOf } from "./pg-internals.js";
import { queryJson } from "./session.js";

/** Selects the index of each statement that is committing, and null for the others. */
const CANCEL_AND_FIND_COMMITS = `
  select case when wait_event = 'SyncRep' or wait_event ilike 'wal%' then given.index::text else 'null' end as json,
    case when wait_event_type = 'Lock' and starts_with(query, label) then pg_cancel_backend(session.pid) end
  from json_to_recordset($1::text::json) as given (index integer, pid bigint, label text), ${OWN_SESSIONS} as session
  where coalesce(starts_with(query, label), session.pid = given.pid)`;
/** It is short, because the connection may be silent and other work waits for it. */
const CANCEL_MS = 1_000;
const RECHECK_MS = 500;
const LABEL = /^\/\* \S+ \*\//;

/** Lends a connection to `work` outside the limit: it takes the place of an abandoned statement. */
type Lender = <Result>(work: (checkout: Checkout) => Promise<Result>) => Promise<Result>;

interface Abandoned {
  readonly label: string | undefined;
  readonly pid: number | null | undefined;
  readonly endReservation: () => void;
}

export class AbandonedStatements {
  readonly #lend: Lender;
  readonly #limit: ConnectionLimit;
  readonly #prefix = randomUUID();
  #count = 0;
  readonly #statements = new Set<Abandoned>();
  #isFollowing = false;

  constructor(lend: Lender, limit: ConnectionLimit) {
    this.#lend = lend;
    this.#limit = limit;
  }

  /** Returns the comment with which the next statement must begin. */
  nextLabel(): string {
    return `/* ${this.#prefix}:${++this.#count} */`;
  }

  /** Follows up the statement that a released checkout has given up, if any, in the background. */
  add({ givenUpText, connection }: Checkout): void {
    if (givenUpText === null) return;
    const label = LABEL.exec(givenUpText)?.[0];
    this.#statements.add({ label, pid: pgClientOf(connection)?.processID, endReservation: this.#limit.reserve() });
    if (!this.#isFollowing) void this.#follow();
  }

  async #follow(): Promise<void> {
    this.#isFollowing = true;
    while (this.#statements.size > 0) {
      const statements = Array.from(this.#statements);
      const commits = await this.#cancelAndFindCommits(statements).catch((): readonly Abandoned[] => []);
      this.#limit.setStalled(this, commits.length > 0);
      for (const statement of statements) {
        if (commits.includes(statement)) continue;
        this.#statements.delete(statement);
        statement.endReservation();
      }
      if (commits.length > 0) await pause(RECHECK_MS, undefined, { ref: false });
    }
    this.#isFollowing = false;
  }

  async #cancelAndFindCommits(statements: readonly Abandoned[]): Promise<readonly Abandoned[]> {
    const given = JSON.stringify(statements.map(({ label, pid }, index) => ({ index, label, pid })));
    const indexes = await this.#lend((checkout) =>
      queryJson<number | null>(checkout.limitedTo(CANCEL_MS), CANCEL_AND_FIND_COMMITS, [given]),
    );
    return statements.filter((_, index) => indexes.includes(index));
  }
}
