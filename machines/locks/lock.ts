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
      description: "This owner neither holds the lock nor waits for it.",
      on: { "lock.granted": "locked", "lock.queued": "queued" },
    },
    queued: {
      description: "The owner waits for the lock, in order of arrival.",
      on: { "lock.granted": "locked", "lock.withdrawn": "unlocked", "lease.ended": "unlocked" },
    },
    locked: {
      description: "The owner holds the lock, with a token that is higher than all earlier ones.",
      on: { "lock.granted": "locked", "lock.released": "released", "lease.ended": "expired" },
    },
    released: {
      description: "The owner has released the lock, but the host has not recorded that yet.",
      on: { "lock.freed": "unlocked", "lease.ended": "expired" },
    },
    expired: {
      description: "The owner's lease has expired. Another owner can get the lock after the lock delay, if one is set.",
      on: { "lock.freed": "unlocked" },
    },
  },
});

export const lockTable = lifecycleTable<LockState, LockEvent["type"]>(lockMachine);
