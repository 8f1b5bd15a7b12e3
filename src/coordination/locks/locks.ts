/** Locks by name for whoever is in the tree. */
import type {
  LockDescription,
  LockMode,
  LockNotice,
  LockRequest,
  WantedLock,
} from "../../../machines/locks/requests.js";
import { WaitTimeoutError } from "../../base/errors.js";
import type { Activity } from "../../tree/node/options/activity.js";
import { instrumentsOf } from "../../tree/node/core/endpoint-core.js";
import { delay, known, positiveInteger } from "../../base/option-checks.js";
import type { Endpoint } from "../../node-api/node.js";
import { type HostWaitOptions, type ServiceClient, WAIT_OPTIONS } from "../client/client.js";
import { SerialQueue } from "../../base/async/serial-queue.js";
import { perHost, type ServiceOptions } from "../client/per-host.js";
import { GrantedLock, type HeldLock } from "./held-lock.js";
import { type AnswerOf, LOCKS, LockWait } from "./lock-wait.js";
import { Deadline } from "../../base/async/deadline.js";
import { prefixOf, text, wantedLocks } from "../client/request-checks.js";
import { Registry } from "../../tree/calls/registry.js";
import { asLongWait } from "../../base/user-context.js";

export interface AcquireOptions {
  /** Any number of readers have a lock together, or one writer. @default "write" */
  readonly mode?: LockMode;
  /** How long to wait, milliseconds. @default without limit */
  readonly timeoutMs?: number;
  /** Ends the wait, which then rejects with the signal's reason. What is held by then stays held. */
  readonly signal?: AbortSignal;
  /**
   * Names a flow of work in this process: it gets a lock again that it has, and a deadlock between such flows is found. It waits for
   * one thing at a time. @default a new one
   */
  readonly owner?: string;
}

/** What is to be locked: names, or several with a mode for each. */
export type Lockable = string | WantedLock | readonly (string | WantedLock)[];

export interface Locks {
  /**
   * Waits for a lock, or for several at once, in the order in which they were asked for. Several are granted together or not at all.
   *
   * @throws WaitTimeoutError, DeadlockError, RequestRefusedError (`reason`: `QUEUE_FULL`, `TOO_MANY_LOCKS`, `UPGRADE`, …), LeaseLostError,
   * NotHostedError, the signal's reason
   * @example
   * ```ts
   * await using held = await locks(node).acquire("stock/A1", { timeoutMs: 2_000 });
   * console.log(held.token);
   * ```
   */
  acquire(what: Lockable, options?: AcquireOptions): Promise<HeldLock>;
  /** Like `acquire`, but resolves to null if the lock is taken. `timeoutMs` bounds the wait for the host's answer. */
  tryAcquire(what: Lockable, options?: Omit<AcquireOptions, "timeoutMs"> & HostWaitOptions): Promise<HeldLock | null>;
  /** Who holds a lock, who waits for it and for whom, since when. */
  describe(name: string, options?: HostWaitOptions): Promise<LockDescription>;
  /**
   * The names of locks that are held or waited for, the longest queue first. `by` is the path of a node that holds them or waits.
   *
   * @default all that begin with "", by any node, at most 100
   */
  list(
    options?: HostWaitOptions & { readonly prefix?: string; readonly by?: string; readonly limit?: number },
  ): Promise<readonly string[]>;
}

const NO_DEADLINE: Pick<Deadline, "race" | "close"> = { race: (promise) => promise, close: () => {} };

const serviceOf = perHost((client) => new LocksOfNode(client));

/**
 * The locks of the tree that a node is in; its root hosts them, see `hosting`.
 *
 * @example
 * ```ts
 * await using held = await locks(node).acquire("stock/A1", { timeoutMs: 2_000 });
 * ```
 */
export function locks(node: Endpoint, options?: ServiceOptions): Locks {
  return serviceOf(node, options);
}

class LocksOfNode implements Locks {
  readonly #client: ServiceClient;
  readonly #waits = new Registry<LockWait, number>();
  /** Waits that were given up, by their owners, until the host knows that. */
  readonly #abandoned = new SerialQueue();
  #ids = 0;

  constructor(client: ServiceClient) {
    this.#client = client;
    client.listen(LOCKS, (content) => {
      const notice = content as LockNotice;
      this.#waits.get(notice.id)?.notified(notice);
    });
  }

  async acquire(what: Lockable, options: AcquireOptions = {}): Promise<HeldLock> {
    known("options", options, ["mode", "timeoutMs", "signal", "owner"]);
    const { timeoutMs } = options;
    if (timeoutMs !== undefined) delay("timeoutMs", timeoutMs);
    const acquire = (): Promise<HeldLock> => this.#acquire(what, options, false) as Promise<HeldLock>;
    return await (instrumentsOf(this.#client.node)?.around(this.#activityOf(what, options), acquire) ?? acquire());
  }

  async tryAcquire(what: Lockable, options: AcquireOptions = {}): Promise<HeldLock | null> {
    known("options", options, ["mode", "timeoutMs", "signal", "owner"]);
    if (options.timeoutMs !== undefined) delay("timeoutMs", options.timeoutMs);
    return this.#acquire(what, options, true);
  }

  async describe(name: string, options: HostWaitOptions = {}): Promise<LockDescription> {
    const request: LockRequest = { type: "lock.describe", name: text("name", name) };
    return (await this.#client.askWithin<AnswerOf<"lock.described">>(options, LOCKS, request)).lock;
  }

  async list(options: Parameters<Locks["list"]>[0] = {}): Promise<readonly string[]> {
    known("options", options, ["prefix", "by", "limit", ...WAIT_OPTIONS]);
    const { prefix = "", by, limit = 100, ...wait } = options;
    positiveInteger("limit", limit);
    const wanted = { prefix: prefixOf(prefix), limit, ...(by !== undefined && { by: text("by", by) }) };
    const request: LockRequest = { type: "lock.list", ...wanted };
    return (await this.#client.askWithin<AnswerOf<"lock.listed">>(wait, LOCKS, request)).names;
  }

  #activityOf(what: Lockable, { mode = "write" }: AcquireOptions): Activity {
    const names = wantedLocks(what, mode).map(({ name }) => name);
    return { kind: "lock", name: mode, path: this.#client.node.path, about: names.join(", "), meta: null };
  }

  async #acquire(what: Lockable, options: AcquireOptions, isTry: boolean): Promise<HeldLock | null> {
    const { mode = "write", timeoutMs = null, signal, owner } = options;
    if (owner !== undefined) text("owner", owner);
    const wanted = wantedLocks(what, mode);
    const id = ++this.#ids;
    const flow = owner ?? `#${id}`;
    let wait: LockWait | null = null;
    const timedOut = (): Error => {
      const names = wanted.map(({ name }) => name).join(", ");
      return new WaitTimeoutError(`the grant of ${names}`, timeoutMs ?? 0, wait?.obstacle ?? "no host has answered");
    };
    const isBounded = timeoutMs !== null || signal !== undefined;
    const deadline = isBounded
      ? new Deadline({ clock: this.#client.node.clock, timeoutMs, signal, timedOut })
      : NO_DEADLINE;
    try {
      const former = this.#abandoned.drained(flow);
      if (former !== undefined) await deadline.race(former);
      const lease = await deadline.race(this.#client.lease());
      wait = new LockWait({ lease, id, owner: flow, locks: wanted, isTry, waits: this.#waits });
      const subject = { clock: this.#client.node.clock, what: "lock", id: wanted[0]?.name ?? "" };
      const grant = await asLongWait(deadline.race(wait.outcome), subject);
      const held = grant === null ? null : new GrantedLock(this.#client, lease, grant, wanted[0]?.name ?? "");
      wait.close();
      return held;
    } catch (error) {
      void this.#abandoned.run(async () => wait?.abandon(), flow);
      throw error;
    } finally {
      deadline.close();
    }
  }
}
