/** What a holder has of his locks. */
import type { LockGrant, LockRequest } from "../../../machines/locks/requests.js";
import { tieToLease } from "../../base/async/leased-signals.js";
import { InvalidOptionError, RequestRefusedError } from "../../base/errors.js";
import { guardedController } from "../../base/guarded-signal.js";
import { codeOf } from "../../base/mishaps.js";
import { onAbort } from "../../base/shared-listeners.js";
import { LOCKS } from "./lock-wait.js";
import { answerOf } from "../client/answers.js";
import { type HostWaitOptions, type ServiceClient, waitOf } from "../client/client.js";
import type { ProposeOptions } from "../client/proposals.js";
import type { UsedLease } from "../client/used-lease.js";

/** One lock, or several that were granted together. `await using` gives them back. */
export interface HeldLock extends AsyncDisposable {
  readonly names: readonly string[];
  /**
   * The fencing token of the lock that was named first: larger than all that were granted before. Have whatever you write to refuse
   * smaller ones; it fits an SQL `bigint`.
   */
  readonly token: number;
  /** Aborts when others may get the lock although it was not given back: this process was silent for too long, or its node ends. */
  readonly signal: AbortSignal;
  /**
   * Whether nobody else can have it at this moment.
   *
   * It reads the clock, so it is correct even directly after a stall.
   */
  readonly isHeld: boolean;
  /** How long others wait for it if this process falls silent, milliseconds: it grows when the host's answers come late. */
  readonly leaseMs: number;
  /** The token of one of several. @throws InvalidOptionError */
  tokenOf(name: string): number;
  /**
   * Calls back whenever the host has not answered for long, and when it answers again. The returned function forgets
   * the listener.
   *
   * The first call comes after two thirds of the lease. Start no new work until the host answers again.
   */
  onSuspended(listener: (isSuspended: boolean) => void): () => void;
  /** Lets readers in from now on, by the same token; whoever reads cannot write again before it has released. */
  downgrade(options?: HostWaitOptions): Promise<void>;
  /** Gives it back; resolves when others can have it. Idempotent. A timeout or signal ends the wait, not the release. */
  release(options?: HostWaitOptions): Promise<void>;
}

export class GrantedLock implements HeldLock {
  readonly names: readonly string[];
  readonly token: number;
  readonly #client: ServiceClient;
  readonly #lease: UsedLease;
  readonly #grant: LockGrant;
  readonly #unuse: () => void;
  /** What listens to the lease until the release. */
  readonly #forget: (() => void)[] = [];
  /** Made when it is asked for. */
  #lost: AbortController | null = null;
  #release: Promise<void> | null = null;

  /** `first` is the name that was given first. */
  constructor(client: ServiceClient, lease: UsedLease, grant: LockGrant, first: string) {
    this.#client = client;
    this.#lease = lease;
    this.#grant = grant;
    this.#unuse = lease.use();
    this.names = grant.locks.map(({ name }) => name);
    this.token = this.tokenOf(first);
  }

  get signal(): AbortSignal {
    // Asking the lease has it look at the time.
    const { signal } = this.#lease;
    return (this.#lost ??= this.#follow(signal)).signal;
  }

  get isHeld(): boolean {
    return this.#release === null && this.#lease.state !== "lost";
  }

  get leaseMs(): number {
    return this.#lease.leaseMs;
  }

  tokenOf(name: string): number {
    const lock = this.#grant.locks.find((each) => each.name === name);
    if (lock === undefined) throw new InvalidOptionError("name", name, `one of ${this.names.join(", ")}`);
    return lock.token;
  }

  onSuspended(listener: (isSuspended: boolean) => void): () => void {
    if (this.#release !== null) return () => {};
    const forget = this.#lease.onState((state) => (state === "lost" ? undefined : listener(state === "suspended")));
    this.#forget.push(forget);
    return forget;
  }

  async downgrade(options?: HostWaitOptions): Promise<void> {
    // The host would take it for another use of the same owner.
    if (this.#release !== null) {
      const message = `${this.names.join(", ")} was released; acquire it again`;
      throw new RequestRefusedError({ code: "UNKNOWN_TOKEN", message });
    }
    const { owner, locks } = this.#grant;
    await this.#client.within(waitOf(options), async (until) => {
      for (const lock of locks) await this.#propose({ type: "lock.downgrade", owner, lock }, { until });
    });
  }

  release(options?: HostWaitOptions): Promise<void> {
    const released = (this.#release ??= this.#giveBack());
    return options === undefined ? released : this.#waitFor(released, options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  async #waitFor(released: Promise<void>, options: HostWaitOptions): Promise<void> {
    released.catch(() => {});
    await this.#client.within(waitOf(options), () => released);
  }

  #follow(signal: AbortSignal): AbortController {
    const lost = guardedController("a lock");
    if (this.#release !== null) return lost;
    const leftMs = (): number => (this.#release === null ? this.#lease.leftMs : Infinity);
    tieToLease(lost.signal, () => leftMs);
    if (signal.aborted) lost.abort(signal.reason);
    else this.#forget.push(onAbort(signal, () => lost.abort(signal.reason)));
    return lost;
  }

  async #propose(request: LockRequest, options?: ProposeOptions): Promise<void> {
    answerOf(await this.#lease.proposeInOrder({ service: LOCKS, request }, options));
  }

  async #giveBack(): Promise<void> {
    const { signal } = this.#lease;
    if (signal.aborted) this.#lost ??= this.#follow(signal);
    for (const forget of this.#forget) forget();
    const { owner, locks } = this.#grant;
    try {
      await this.#propose({ type: "lock.release", owner, locks });
    } catch (error) {
      // Then it was taken back already, as the signal has told.
      if (codeOf(error) !== "LEASE_LOST") throw error;
    } finally {
      this.#unuse();
    }
  }
}
