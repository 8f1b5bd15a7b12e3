/**
 * A pool over the hosts of one cluster, which `pg` does not offer. It lends connections to a server that accepts writes,
 * as libpq does with `target_session_attrs=read-write`, and stays with that server until it fails.
 *
 * Attempts are staggered: when a host fails or is silent, the next one is tried beside it, and the first to succeed wins.
 *
 * Statements do not wait for a silent host once another accepts writes. A slow statement is silent too, so the host must
 * also ignore a new connection.
 */
import { setTimeout as pause } from "node:timers/promises";
import { codeOf } from "../mishaps.js";
import { realClock } from "../time/real-clock.js";
import { whenSilent } from "../time/silence.js";
import { type DatabaseHost, type HostPool, READ_ONLY } from "./database-host.js";
import { isTooManyConnections, isWrongLogin } from "./errors.js";
import type { SqlConnection } from "./session.js";

/** Several silent hosts must fit into the five seconds that the log and the listener wait for a connection. */
const STAGGER_MS = 750;
/** A host that owes an answer and sends nothing for this long is probed with a new connection. */
const QUIET_MS = 1_500;
/** Leaves time for TCP to repeat a lost first packet. */
const PROBE_MS = 2_000;

interface Success {
  readonly host: DatabaseHost;
  readonly connection: SqlConnection;
}

const ignore = (): void => {};

export class FailoverPool implements HostPool {
  /** Those of each host's pool, with the URL of all hosts. */
  readonly options: object;
  readonly #hosts: readonly DatabaseHost[];
  /** One for each call of `connect` in flight. */
  readonly #searches = new Set<AbortController>();
  readonly #ended = new AbortController();
  #current: DatabaseHost;

  constructor(hosts: readonly DatabaseHost[], options: object) {
    this.options = options;
    this.#hosts = hosts;
    this.#current = hosts[0] as DatabaseHost;
    for (const host of hosts) void this.#watch(host);
  }

  get hostPools(): readonly HostPool[] {
    return this.#hosts.map(({ pool }) => pool);
  }

  get totalCount(): number {
    return this.#current.pool.totalCount;
  }

  get idleCount(): number {
    return this.#current.pool.idleCount;
  }

  on(event: "error" | "acquire" | "remove", listener: (subject: unknown) => void): void {
    for (const { pool } of this.#hosts) pool.on(event, listener);
  }

  off(event: "acquire" | "remove", listener: (subject: unknown) => void): void {
    for (const { pool } of this.#hosts) pool.off(event, listener);
  }

  connect(): Promise<SqlConnection> {
    return this.#connectToAny(new Set([this.#current, ...this.#hosts]));
  }

  async #connectToAny(hosts: Iterable<DatabaseHost>): Promise<SqlConnection> {
    const search = new AbortController();
    this.#searches.add(search);
    try {
      const attempts = await this.#stagger(hosts, search.signal);
      const winner = await Promise.any(attempts).catch(throwBestReason);
      this.#current = winner.host;
      if (attempts.length > 1) search.abort();
      for (const attempt of attempts) releaseUnless(winner, attempt).catch(ignore);
      return winner.connection;
    } finally {
      this.#searches.delete(search);
    }
  }

  async end(): Promise<void> {
    this.#ended.abort();
    for (const search of this.#searches) search.abort();
    await Promise.all(this.#hosts.map(({ pool }) => pool.end()));
  }

  async #watch(host: DatabaseHost): Promise<void> {
    while (!this.#ended.signal.aborted) {
      const { owesAnswer, bytesRead } = host;
      await pause(QUIET_MS, undefined, { ref: false });
      if (owesAnswer && host.bytesRead === bytesRead) await this.#leaveIfSilent(host).catch(ignore);
    }
  }

  /** Rejects if no other host accepts writes. The statements then keep waiting, because the host may return. */
  async #leaveIfSilent(host: DatabaseHost): Promise<void> {
    const { signal } = this.#ended;
    const { bytesRead } = host;
    if (signal.aborted || (await host.responds(PROBE_MS, signal))) return;
    if (host === this.#current) {
      const connection = await this.#connectToAny(this.#hosts.filter((other) => other !== host));
      connection.release();
    }
    if (!signal.aborted && host.bytesRead === bytesRead) host.disconnect();
  }

  /** Starts attempts until one has succeeded or no host is left. */
  async #stagger(hosts: Iterable<DatabaseHost>, signal: AbortSignal): Promise<readonly Promise<Success>[]> {
    const attempts: Promise<Success>[] = [];
    for (const host of hosts) {
      const attempt = host.connect(signal).then((connection) => ({ host, connection }));
      attempts.push(attempt);
      if (await succeedsBeforeSilence(host, Promise.race([attempt, Promise.any(attempts)]))) break;
    }
    return attempts;
  }
}

function succeedsBeforeSilence(host: DatabaseHost, outcome: Promise<unknown>): Promise<boolean> {
  return new Promise((resolve) => {
    const moveOn = (): void => resolve(false);
    const endWatch = whenSilent(realClock, STAGGER_MS, () => host.bytesRead, moveOn);
    outcome.finally(endWatch).then(() => resolve(true), moveOn);
  });
}

async function releaseUnless(winner: Success, attempt: Promise<Success>): Promise<void> {
  const success = await attempt;
  if (success !== winner) success.connection.release(true);
}

function throwBestReason({ errors }: { readonly errors: readonly unknown[] }): never {
  // A standby's answer says nothing about why the primary cannot be used.
  const reasons = errors.filter((error) => codeOf(error) !== READ_ONLY);
  throw reasons.find(isTooManyConnections) ?? reasons.find(isWrongLogin) ?? reasons[0] ?? errors[0];
}
