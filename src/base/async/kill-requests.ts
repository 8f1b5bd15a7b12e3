/**
 * Lets the code that has aborted a signal say later that its patience is over, so that a program which ignores SIGTERM is
 * killed in time. The key is the abort's reason, because a signal that is derived from another has the same one.
 */
const listenersByReason = new WeakMap<object, Set<() => void>>();

/** Calls back at `requestKill` for this reason. Returns a function that unsubscribes. */
export function onKillRequest(reason: unknown, kill: () => void): () => void {
  if (typeof reason !== "object" || reason === null) return () => {};
  const listeners = listenersByReason.get(reason) ?? new Set();
  listenersByReason.set(reason, listeners.add(kill));
  return () => void listeners.delete(kill);
}

/** Kills the programs that were aborted with this reason. */
export function requestKill(reason: object): void {
  for (const kill of listenersByReason.get(reason) ?? []) kill();
}
