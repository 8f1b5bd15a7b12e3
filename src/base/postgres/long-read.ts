/** A read that may take as long as its caller waits, and that stops in the server when the caller gives up. */
import type { Checkout } from "./checkout.js";
import { OWN_SESSIONS } from "./own-sessions.js";
import { queryJson } from "./session.js";

export interface LongReadLimits {
  /** How long the statement may take, in milliseconds. A lower `statement_timeout` of the server still applies. */
  readonly timeoutMs: number;
  /** How long the server may take to begin the transaction, in milliseconds. It tells a silent connection from a slow read. */
  readonly beginMs: number;
  readonly signal: AbortSignal | undefined;
}

/** The server's process and the start of its transaction, which together name this read and no later statement. */
type Backend = readonly [pid: number, startedAt: string];

const BEGIN = "begin isolation level read committed read only";
const LIMIT_AND_IDENTIFY = `
  select json_build_array(pg_backend_pid(), extract(epoch from now())::text)::text as json,
    set_config('idle_in_transaction_session_timeout', $2::text, true),
    set_config('statement_timeout', least(nullif(setting::integer, 0), $1::integer)::text, true)
  from pg_settings where name = 'statement_timeout'`;
const CANCEL = `
  select pg_cancel_backend(pid) from ${OWN_SESSIONS} where pid = $1 and extract(epoch from xact_start)::text = $2`;

export class LongRead {
  readonly #limits: LongReadLimits;
  #backend: Backend | undefined;

  constructor(limits: LongReadLimits) {
    this.#limits = limits;
  }

  /** Whether the caller has given up a statement that the server may still be running. */
  get needsCancel(): boolean {
    return this.#backend !== undefined && this.#limits.signal?.aborted === true;
  }

  async run<Row>(checkout: Checkout, statement: string, values: unknown[], idleMs: number): Promise<Row[]> {
    const { timeoutMs, beginMs } = this.#limits;
    const brief = checkout.limitedTo(beginMs);
    await brief.query(BEGIN);
    [this.#backend] = await queryJson<Backend>(brief, LIMIT_AND_IDENTIFY, [Math.ceil(timeoutMs), Math.ceil(idleMs)]);
    const rows = await queryJson<Row>(checkout.limitedTo(timeoutMs), statement, values);
    this.#backend = undefined;
    await brief.query("commit");
    return rows;
  }

  /** Takes another connection: the server does not notice a closed one while it runs a statement. */
  async cancel(checkout: Checkout): Promise<void> {
    await checkout.query(CANCEL, [...(this.#backend ?? [])], this.#limits.beginMs);
  }
}
