/**
 * The paths of the nodes that run on a transport which never leaves its thread. Such nodes send few heartbeats or none,
 * so their silence says nothing, and a watcher looks here instead.
 */
import type { Transport } from "./transport.js";

/** The `boot` of each node at a path. The key is the transport's `locals`, which a wrapper shares with what it wraps. */
const tables = new WeakMap<object, Map<string, readonly string[]>>();

export function addLocal({ locals }: Transport, path: string, boot: string): void {
  if (locals === undefined) return;
  locals.add(boot);
  const table = tables.get(locals) ?? new Map<string, readonly string[]>();
  table.set(path, [...(table.get(path) ?? []), boot]);
  tables.set(locals, table);
}

export function removeLocal({ locals }: Transport, path: string, boot: string): void {
  if (locals === undefined) return;
  locals.delete(boot);
  const table = tables.get(locals);
  const others = table?.get(path)?.filter((each) => each !== boot) ?? [];
  if (others.length === 0) table?.delete(path);
  else table?.set(path, others);
}

export function runsLocally({ locals }: Transport, path: string): boolean {
  return locals !== undefined && tables.get(locals)?.has(path) === true;
}
