/**
 * Keeps a replica joined. To _join_ is to give the root the replica's settings under a lease, and the root counts the
 * replica as running only while that lease lasts. Without this loop, a replica would stop counting after an outage.
 *
 * A join is _outdated_ when its lease is lost or the root asks for another. The loop then joins again at once. After a
 * failed join, it waits first.
 */
import { unlessAborted, whenAborted } from "../../base/async/abort.js";
import { sleep } from "../../base/async/sleep.js";
import { codeOf } from "../../base/mishaps.js";
import type { Clock } from "../../base/time/clock.js";
import type { ServiceClient } from "../../coordination/client/client.js";
import type { UsedLease } from "../../coordination/client/used-lease.js";
import type { SettingsLog } from "./settings-log.js";

const RETRY_MS = 1_000;

/** Resolves with the lease under which the replica has joined, or with null if the root records no settings. */
type Join = Promise<UsedLease | null>;

export interface JoinLoopPort {
  readonly client: ServiceClient;
  readonly clock: Clock;
  readonly log: SettingsLog;
  /** Aborts when the replica's node has ended. */
  readonly ended: AbortSignal;
  joinUnder(lease: UsedLease): Join;
}

export class JoinLoop {
  readonly #port: JoinLoopPort;
  #latest: Join = Promise.resolve(null);
  /** Aborts when the latest join is outdated. */
  #outdated = new AbortController();
  /** Stops the renewal of the lease of the latest join. */
  #release = (): void => {};

  constructor(port: JoinLoopPort) {
    this.#port = port;
  }

  /** The join that began last. It may be in flight, or have failed. */
  get latest(): Join {
    return this.#latest;
  }

  /** Resolves after the first join. If that fails, it rejects and the loop does not start. */
  async start(signal: AbortSignal): Promise<void> {
    this.#latest = this.#join();
    await unlessAborted(this.#latest, signal);
    void this.#stayJoined();
  }

  joinAgain(): void {
    this.#outdated.abort();
  }

  async #stayJoined(): Promise<void> {
    const { clock, log, ended } = this.#port;
    while (!ended.aborted) {
      try {
        await this.#latest;
        await new Promise<void>((resolve) => whenAborted(this.#outdated.signal, resolve));
      } catch (error) {
        if (codeOf(error) === "NODE_ENDED") return;
        log.delayed(error);
        await sleep(clock, RETRY_MS, ended);
      }
      this.#latest = this.#join();
    }
    // A join that began after the end rejects, and nobody else may wait for it.
    this.#latest.catch(() => {});
  }

  #join(): Join {
    return this.#port.client.underAnyLease((lease) => {
      this.#keep(lease);
      return this.#port.joinUnder(lease);
    });
  }

  /** The lease is the root's sign that this replica runs, so it is renewed although it may hold nothing. */
  #keep(lease: UsedLease): void {
    const outdated = new AbortController();
    const release = lease.keep();
    const forget = whenAborted(lease.signal, () => outdated.abort());
    this.#release();
    this.#outdated = outdated;
    this.#release = () => {
      forget();
      release();
    };
  }
}
