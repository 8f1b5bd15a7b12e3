/**
 * What a client of the locks asks and is told.
 *
 * It gives each acquire a number of its own (`id`) and an owner: a new one, unless its user names one, who can then take the
 * same locks again. `lock.granted` and `lock.busy` settle an acquire at once; after `lock.queued` a notice with that owner and
 * id does, `lock.granted` or `lock.withdrawn`. Who gives up waiting sends `lock.cancel`; if it was too late, the notice is on
 * its way, and what it grants is to be released.
 */

/** Any number of readers, or one writer. */
export type LockMode = "read" | "write";

export interface WantedLock {
  readonly name: string;
  readonly mode: LockMode;
}

/** Names a holding: nobody can release a lock without its token. */
export interface LockToken {
  readonly name: string;
  /** Grows with each grant, whichever the lock: what is written under a lock is to be refused after a greater one. */
  readonly token: number;
}

export type LockRequest =
  | {
      readonly type: "lock.acquire";
      readonly owner: string;
      readonly id: number;
      /** All of them or none. */
      readonly locks: readonly WantedLock[];
      /** 0 does not wait, null waits without limit. */
      readonly timeoutMs: number | null;
    }
  | { readonly type: "lock.cancel"; readonly owner: string; readonly id: number }
  /** As often as it was granted. All of them or none. */
  | { readonly type: "lock.release"; readonly owner: string; readonly locks: readonly LockToken[] }
  /** From write to read, by the same token. */
  | { readonly type: "lock.downgrade"; readonly owner: string; readonly lock: LockToken }
  | { readonly type: "lock.describe"; readonly name: string }
  /** Locks that are held or waited for, by anybody or by the node at `by`. The longest queue comes first. */
  | { readonly type: "lock.list"; readonly prefix: string; readonly limit: number; readonly by?: string };

/** Sorted by name. */
export interface LockGrant {
  readonly type: "lock.granted";
  readonly owner: string;
  readonly id: number;
  readonly locks: readonly (WantedLock & LockToken)[];
}

export type LockAnswer =
  | LockGrant
  | { readonly type: "lock.queued"; readonly blocker: LockBlocker }
  /** It was not to wait. */
  | { readonly type: "lock.busy"; readonly blocker: LockBlocker }
  /** `wasWaiting` is false when a notice had settled it before. */
  | { readonly type: "lock.cancelled"; readonly wasWaiting: boolean }
  /** `freed` are the locks that this owner holds no more. */
  | { readonly type: "lock.released"; readonly freed: readonly string[] }
  | { readonly type: "lock.downgraded" }
  | { readonly type: "lock.described"; readonly lock: LockDescription }
  | { readonly type: "lock.listed"; readonly names: readonly string[]; readonly total: number };

export type LockNotice =
  | LockGrant
  | {
      readonly type: "lock.withdrawn";
      readonly owner: string;
      readonly id: number;
      readonly reason: "timeout" | "deadlock";
      /** For people: who was before it. */
      readonly message: string;
      /** Of a deadlock. */
      readonly cycle?: readonly LockBlocker[];
    };

/** A flow of control within a client; it waits for one thing at a time. */
export interface LockOwner {
  readonly lease: string;
  readonly owner: string;
  /** The path of its node, if known. */
  readonly caller: string | null;
}

/** Who keeps somebody from a lock. */
export interface LockBlocker extends LockOwner {
  readonly lock: string;
  /** It holds the lock, or came earlier. */
  readonly isHolder: boolean;
  readonly sinceMs: number;
}

export interface LockHolder extends LockOwner {
  readonly mode: LockMode;
  readonly token: number;
  /** How often it is to be released. */
  readonly count: number;
  readonly sinceMs: number;
  /** Its lease has ended; the lock delay has not. */
  readonly isExpired: boolean;
}

export interface LockDescription {
  readonly name: string;
  /** The first hundred; `held` and `waiting` count all. */
  readonly holders: readonly (LockHolder & {
    /** How long the lock is kept for it without a word, milliseconds; 0 if its lease has ended. */
    readonly leaseMs: number;
  })[];
  readonly held: number;
  /** In the order in which they came; the first hundred. */
  readonly queue: readonly (LockOwner & {
    readonly mode: LockMode;
    readonly sinceMs: number;
    readonly blocker: LockBlocker | null;
  })[];
  readonly waiting: number;
}

export interface LocksOptions {
  /** Locks that are held or waited for at a time. @default 100_000 */
  readonly locksMax?: number;
  /** Owners that wait for one lock. @default 10_000 */
  readonly queueMax?: number;
  /** How long nobody gets what an owner held whose lease has ended: for resources that cannot check tokens. @default 0 */
  readonly lockDelayMs?: number;
  /**
   * Whose wait is rejected to end a deadlock: that of the owner that asked last, or of the one that most recently
   * acquired a lock that the others wait for. @default "requester"
   */
  readonly victim?: "requester" | "youngest";
}
