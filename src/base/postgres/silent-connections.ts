/**
 * Ends the connections that a failover has left open and silent, as soon as one statement has timed out. Otherwise each
 * would have to use up its own time limit. That timeout makes suspects of all connections that were silent meanwhile.
 *
 * PGS1. An idle suspect is closed instead of being lent to the library.
 * PGS2. A slow statement is silent too. So a suspect that owes an answer ends only if the server, asked on the next
 *       working connection, is not running its statement.
 * PGS3. A connection that the pool's owner has checked out is left alone.
 */
import { StateManagerError } from "../errors.js";
import { realClock } from "../time/real-clock.js";
import { whenSilent } from "../time/silence.js";
import { OWN_SESSIONS } from "./own-sessions.js";
import type { PgClient } from "./pg-internals.js";
import { resetSocket } from "./reset-socket.js";
import { queryJson, type SqlSession } from "./session.js";

export interface SentStatement {
  readonly client: PgClient;
  readonly text: string;
  readonly sentAtMs: number;
}

/** A caller that gives up sooner says nothing about the connection. */
const SILENCE_MIN_MS = 900;
/** The time for an answer that was on its way when the server was asked. */
const GRACE_MS = 250;
/** It covers a statement's label, and the server keeps at least this much of a text. */
const PREFIX_LENGTH = 80;

/** Selects the indexes of the running statements. Behind a pooler, only the text finds one. */
const RUNNING = `
  select sent.index::text as json
  from json_to_recordset($1::text::json) as sent (index integer, pid bigint, prefix text), ${OWN_SESSIONS} as session
  where (session.pid = sent.pid or strpos(query, prefix) > 0) and session.pid <> pg_backend_pid()
    and state not like 'idle%' and wait_event is distinct from 'ClientWrite'`;

const lastHeard = new WeakMap<PgClient, { atMs: number }>();

/** Records from now on when a client, which has logged in, last received anything. */
export function trackArrivals(client: PgClient): void {
  if (lastHeard.has(client)) return;
  const heard = { atMs: realClock.now() };
  lastHeard.set(client, heard);
  client.connection.stream.on("data", () => {
    heard.atMs = realClock.now();
  });
}

function heardAtMs(client: PgClient): number {
  return lastHeard.get(client)?.atMs ?? Infinity;
}

export class SilentConnections {
  /** The library's statements that wait for an answer (PGS3). */
  readonly inFlight = new Set<SentStatement>();
  #suspectBeforeMs = -Infinity;
  #needsCheck = false;

  /** Whether the next working connection should be given to `check`. */
  get needsCheck(): boolean {
    return this.#needsCheck;
  }

  isSuspect(client: PgClient): boolean {
    return heardAtMs(client) < this.#suspectBeforeMs;
  }

  gaveUp(statement: SentStatement): void {
    this.inFlight.delete(statement);
    const nowMs = realClock.now();
    const silentMs = nowMs - Math.max(statement.sentAtMs, heardAtMs(statement.client));
    if (silentMs < SILENCE_MIN_MS) return;
    // Other connections may have received answers just after this statement was sent.
    this.#suspectBeforeMs = Math.max(this.#suspectBeforeMs, nowMs - silentMs / 2);
    this.#needsCheck = true;
  }

  /** Ends the suspects whose statements the server does not run (PGS2). */
  async check(session: SqlSession): Promise<void> {
    this.#needsCheck = false;
    const suspects = Array.from(this.inFlight).filter(({ client }) => this.isSuspect(client));
    if (suspects.length === 0) return;
    const sent = suspects.map(({ client, text }, index) => ({
      index,
      pid: client.processID,
      prefix: text.slice(0, PREFIX_LENGTH),
    }));
    const running = await queryJson<number>(session, RUNNING, [JSON.stringify(sent)]);
    const lost = suspects.filter((_, index) => !running.includes(index));
    for (const statement of lost) this.#endUnlessAnswered(statement);
  }

  #endUnlessAnswered(statement: SentStatement): void {
    const { client } = statement;
    const end = (): void => {
      if (!this.inFlight.has(statement) || !this.isSuspect(client)) return;
      const reason = "PostgreSQL did not answer on a connection that has fallen silent";
      const { stream } = client.connection;
      stream.emit("error", new StateManagerError(reason, "unless it has failed over, check the network"));
      resetSocket(stream);
    };
    // The constant count makes it a timer that a blocked event loop cannot use up.
    whenSilent(realClock, GRACE_MS, () => 0, end);
  }
}
