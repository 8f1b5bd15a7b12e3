/** What this process has learned about one address of a database. All pools of one URL share it; a user's pool has its own. */
import type { SqlPool } from "./session.js";
import { SilentConnections } from "./silent-connections.js";

export class AddressState {
  readonly silence = new SilentConnections();
  /** Each gets the error of every failed login, and null after a successful one. */
  readonly loginListeners = new Set<(error: unknown) => void>();
  /** When the newest successful login began. */
  loggedInAtMs = -Infinity;

  reportLogin(error: unknown): void {
    for (const listener of this.loginListeners) listener(error);
  }
}

const byPool = new WeakMap<SqlPool, AddressState>();
const byUrl = new Map<string, WeakRef<AddressState>>();
const collected = new FinalizationRegistry<string>((url) => {
  if (byUrl.get(url)?.deref() === undefined) byUrl.delete(url);
});

export function stateOfUrl(url = ""): AddressState {
  const known = byUrl.get(url)?.deref();
  if (known !== undefined) return known;
  const state = new AddressState();
  byUrl.set(url, new WeakRef(state));
  collected.register(state, url);
  return state;
}

export function stateOfPool(pool: SqlPool): AddressState {
  const known = byPool.get(pool);
  if (known !== undefined) return known;
  const state = new AddressState();
  byPool.set(pool, state);
  return state;
}

/** Call it before the pool's first use. */
export function shareState(pool: SqlPool, state: AddressState): void {
  byPool.set(pool, state);
}
