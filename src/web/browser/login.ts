/**
 * Whom the page's credentials stand for. The client cannot read cookies or tokens, so it learns the user from the gateway,
 * whose answers name the user by a digest. A `Login` lasts until an answer names another user, or until `reset()`.
 */
export interface Login {
  /** Undefined until an answer has named the user. */
  user?: string | undefined;
}

/** What the page has asked for within this time counts as asked by the present user, whom the client may not know yet. */
const RECENT_MS = 2_000;

export function isRecent(atMs: number): boolean {
  return Date.now() - atMs < RECENT_MS;
}
