/** One lock as one of its owners sees it. */
import { setup } from "xstate";
import { lifecycleTable } from "../state/lifecycle.js";

export type LockState = "unlocked" | "queued" | "locked" | "released" | "expired";

export type LockEvent =
  /** Granted, at once or after a wait; or once more to whoever holds it. */
  | { readonly type: "lock.granted" }
  /** Others are before this owner. */
  | { readonly type: "lock.queued" }
  /** It waits no more: its time was over, it was cancelled, or a deadlock had to end. */
  | { readonly type: "lock.withdrawn" }
  /** Its owner gives it back. */
  | { readonly type: "lock.released" }
  /** The owner's process has ended, or was silent for longer than its lease. */
  | { readonly type: "lease.ended" }
  /** The host has decided that others may have it. */
  | { readonly type: "lock.freed" };

export const lockMachine = setup({ types: { events: {} as LockEvent } }).createMachine({
  id: "lock",
  description: "One lock as one of its owners sees it.",
  initial: "unlocked",
  states: {
    unlocked: {
      description: "This owner neither holds it nor waits for it.",
      on: { "lock.granted": "locked", "lock.queued": "queued" },
    },
    queued: {
      description: "Waits in the order of arrival.",
      on: { "lock.granted": "locked", "lock.withdrawn": "unlocked", "lease.ended": "unlocked" },
    },
    locked: {
      description: "Holds it, by a token that is above all earlier ones.",
      on: { "lock.granted": "locked", "lock.released": "released", "lease.ended": "expired" },
    },
    released: {
      description: "Given back; the host has not yet decided so.",
      on: { "lock.freed": "unlocked", "lease.ended": "expired" },
    },
    expired: {
      description: "Lost with the lease; others get it after the lock delay, if there is one.",
      on: { "lock.freed": "unlocked" },
    },
  },
});

export const lockTable = lifecycleTable<LockState, LockEvent["type"]>(lockMachine);
