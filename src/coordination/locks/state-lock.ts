/** What durable actors and generated tests need to know of `holdLock`, without loading the client of the locks. */
import type { HeldLock } from "./held-lock.js";

/** What `holdLock` uses of a lock. */
export type StateLock = Pick<HeldLock, "token" | "signal" | "release">;

/** Grants the locks of `holdLock` in place of the root. */
export interface LockStandIn {
  /** `system` is the XState system of the machine that asks. Rejects with the signal's reason if that aborts first. */
  acquire(name: string, system: object, signal: AbortSignal): Promise<StateLock>;
}

/** By the transport of the nodes under test. */
export const lockStandIns: WeakMap<object, LockStandIn> = /* @__PURE__ */ new WeakMap();

export const NOT_IN_DURABLE_ACTORS: string =
  "a durable actor cannot use holdLock, because it would resume on another host in a state that needs the lock, " +
  "without having it; acquire the lock inside the promise that needs it";

const HOLDS_LOCK = Symbol("holds a lock");

export function markAsHoldLock<Logic extends object>(logic: Logic): Logic {
  return Object.assign(logic, { [HOLDS_LOCK]: true });
}

export function isHoldLock(logic: unknown): boolean {
  return typeof logic === "object" && logic !== null && HOLDS_LOCK in logic;
}
