/**
 * One `acquire`, from its request until it is granted, or nothing is left of it.
 *
 * LW1. What is granted to somebody who has given up is given back.
 */
import { nameOf } from "../../../machines/locks/deadlock.js";
import type {
  LockAnswer,
  LockBlocker,
  LockGrant,
  LockNotice,
  LockRequest,
  WantedLock,
} from "../../../machines/locks/requests.js";
import { DeadlockError } from "../../base/errors.js";
import { onAbort } from "../../base/shared-listeners.js";
import { answerOf } from "../client/answers.js";
import type { ProposeOptions } from "../client/proposals.js";
import type { UsedLease } from "../client/used-lease.js";
import type { Registry } from "../../tree/calls/registry.js";

const IF_DEAD = "if that process has died, the lock is freed when its lease expires";

export const LOCKS = "locks";

export type AnswerOf<Type extends LockAnswer["type"]> = Extract<LockAnswer, { readonly type: Type }>;

/** @throws DeadlockError, RequestRefusedError, LeaseLostError, … */
async function proposeLock<Type extends LockAnswer["type"]>(
  lease: UsedLease,
  request: LockRequest,
  options?: ProposeOptions,
): Promise<AnswerOf<Type>> {
  return answerOf(await lease.propose({ service: LOCKS, request }, options)) as AnswerOf<Type>;
}

function ignore(): void {}

export interface LockWaitOptions {
  readonly lease: UsedLease;
  readonly id: number;
  readonly owner: string;
  readonly locks: readonly WantedLock[];
  /** Does not wait. */
  readonly isTry: boolean;
  /** The unsettled waits by their ids, for the notices of the host. */
  readonly waits: Registry<LockWait, number>;
}

export class LockWait {
  /** Null if it was not to wait, and would have to. */
  readonly outcome: Promise<LockGrant | null>;
  readonly #options: LockWaitOptions;
  /** Resolves when the host has answered the request. */
  readonly #answered: Promise<void>;
  #resolve: (grant: LockGrant | null) => void = ignore;
  #reject: (error: unknown) => void = ignore;
  readonly #unsubscribe: () => void;
  #isSettled = false;
  readonly #unuse: () => void;
  #blocker: LockBlocker | null = null;

  constructor(options: LockWaitOptions) {
    this.#options = options;
    this.#unuse = options.lease.use();
    this.outcome = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    options.waits.add(options.id, this);
    const { signal } = options.lease;
    this.#unsubscribe = onAbort(signal, () => this.#fail(signal.reason));
    this.#answered = this.#ask();
  }

  /** For people: who is in the way, as far as it is known. */
  get obstacle(): string {
    if (this.#blocker === null) return "its host has not answered";
    const { lock, isHolder, sinceMs } = this.#blocker;
    const since = new Date(sinceMs).toISOString();
    return `when it was asked for, ${nameOf(this.#blocker)} ${isHolder ? "held" : "waited for"} ${lock} since ${since}; ${IF_DEAD}`;
  }

  async #ask(): Promise<void> {
    const { lease, id, owner, locks, isTry } = this.#options;
    const request = { type: "lock.acquire", owner, id, locks, timeoutMs: isTry ? 0 : null } as const;
    try {
      const answer = await proposeLock<"lock.granted" | "lock.queued" | "lock.busy">(lease, request);
      if (answer.type === "lock.granted") this.#settle(answer);
      else if (answer.type === "lock.busy") this.#settle(null);
      else this.#blocker = answer.blocker;
    } catch (error) {
      this.#fail(error);
    }
  }

  #settle(grant: LockGrant | null): void {
    this.#stopWaiting();
    this.#resolve(grant);
  }

  #fail(error: unknown): void {
    this.#stopWaiting();
    this.#reject(error);
  }

  #stopWaiting(): void {
    this.#isSettled = true;
    this.#unsubscribe();
    this.#options.waits.delete(this.#options.id);
  }

  notified(notice: LockNotice): void {
    if (notice.type === "lock.granted") this.#settle(notice);
    else this.#fail(new DeadlockError(notice.message, notice.cycle ?? []));
  }

  /** What was granted, if anything, is its user's now. */
  close(): void {
    this.#unuse();
  }

  /** Nobody waits for it any more. Resolves when nothing is left of it. */
  async abandon(): Promise<void> {
    // If it fails, its lease has ended, and all that was held by it.
    await this.#undo().catch(ignore);
    this.#unuse();
  }

  async #undo(): Promise<void> {
    await this.#answered;
    if (!this.#isSettled) await this.#cancel();
    const grant = await this.outcome.catch(() => null);
    if (grant !== null) await this.#release(grant); // LW1
  }

  async #cancel(): Promise<void> {
    const { lease, id, owner } = this.#options;
    const { wasWaiting } = await proposeLock<"lock.cancelled">(lease, { type: "lock.cancel", owner, id });
    // Otherwise a notice is on its way.
    if (wasWaiting) this.#settle(null);
  }

  async #release({ owner, locks }: LockGrant): Promise<void> {
    await proposeLock(this.#options.lease, { type: "lock.release", owner, locks });
  }
}
