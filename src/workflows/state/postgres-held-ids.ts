/**
 * Finds and waits for held ids. An id is held while an open transaction has created a run with it: another insert of that
 * id would wait for the transaction, and occupy a connection that other runs need. All waiters share one polling loop.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { Settlers } from "../../base/async/settlers.js";
import { StateManagerError } from "../../base/errors.js";
import type { Database } from "../../base/postgres/database.js";
import { queryJson } from "../../base/postgres/session.js";

const POLL_MS = 100;
/** Ids in one poll. Each held id takes a millisecond. */
const BATCH = 100;

interface Waiter extends Settlers {
  readonly id: string;
  readonly signal: AbortSignal;
  readonly deadlineMs: number;
}

/** Only an insert can meet an uncommitted row. A block has neither parameters nor a result, so a setting carries both. */
const probe = (s: string): string => `
do $$ declare
  id text;
  held text[] := '{}';
begin
  foreach id in array string_to_array(current_setting('fractal_tree.ids'), E'\\n') loop
    begin
      insert into ${s}.workflow_states (workflow_id, name, status, version, plan_version, tags, waits_for, created_ms, summary)
      values (id, '', 'pending', 1, 1, '[]', '[]', 0, '{}') on conflict do nothing;
    exception when lock_not_available then held := held || id;
    end;
  end loop;
  perform set_config('fractal_tree.ids', to_json(held)::text, true);
end $$`;

export class HeldIds {
  readonly #database: Database;
  readonly #waiters: Waiter[] = [];
  #isPolling = false;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Returns those of the ids that are held now. It writes nothing. */
  among(ids: readonly string[]): Promise<ReadonlySet<string>> {
    const { schema, silenceMs } = this.#database;
    return this.#database.use(async (session) => {
      await session.query(
        `begin isolation level read committed; set local idle_in_transaction_session_timeout = ${silenceMs}`,
      );
      await session.query("select set_config('fractal_tree.ids', $1, true), set_config('lock_timeout', '1', true)", [
        ids.join("\n"),
      ]);
      await session.query(probe(schema));
      const [held] = await queryJson<string[]>(session, "select current_setting('fractal_tree.ids') as json");
      await session.query("rollback");
      return new Set(held);
    });
  }

  /** Resolves when the id is no longer held. @throws StateManagerError after the database's `silenceMs`; the signal's reason */
  released(id: string, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiters.push({ id, signal, deadlineMs: performance.now() + this.#database.silenceMs, resolve, reject });
      if (!this.#isPolling) void this.#poll();
    });
  }

  async #poll(): Promise<void> {
    this.#isPolling = true;
    while (this.#waiters.length > 0) {
      const batch = this.#waiters.splice(0, BATCH);
      try {
        const held = await this.among(batch.map(({ id }) => id));
        for (const waiter of batch) this.#settle(waiter, held.has(waiter.id));
        if (held.size > 0) await pause(POLL_MS);
      } catch (error) {
        for (const { reject } of batch) reject(error);
      }
    }
    this.#isPolling = false;
  }

  #settle(waiter: Waiter, isHeld: boolean): void {
    if (!isHeld) waiter.resolve();
    else if (waiter.signal.aborted) waiter.reject(waiter.signal.reason);
    else if (performance.now() < waiter.deadlineMs) this.#waiters.push(waiter);
    else {
      const reason = "an open transaction has created a run with this id, or has locked the table";
      waiter.reject(new StateManagerError(reason, "commit that transaction, or roll it back"));
    }
  }
}
