/**
 * Decides which node logs what has happened to its whole process. A process can hold thousands of nodes, and each of them
 * notices the same outage or stall. Each logger gets one line, and the other nodes log at the level debug.
 *
 * The default log counts its repeats by itself, and a replica's logger lowers the lines of all nodes but the replica's own.
 */
import { destinationOf } from "../../../base/logging/resolve-logger.js";
import type { NodeCore } from "./core.js";

/** The nodes of a process notice one stall within this time, in milliseconds. */
const SAME_STALL_MS = 1_000;

type ByDestination<Value> = WeakMap<object, Value>;

/** By transport: whether it was connected at the last line. */
const connections = new WeakMap<object, ByDestination<boolean>>();
/** By clock: the time of the last line, and the node that has logged it. */
const stalls = new WeakMap<object, ByDestination<{ readonly atMs: number; readonly boot: string }>>();

const loggingEveryChange = new WeakSet<NodeCore>();

/** For a node whose line must stay, because its logger lowers those of the other nodes. */
export function logEveryConnectionChange(core: NodeCore): void {
  loggingEveryChange.add(core);
}

export function isFirstToLogConnection(core: NodeCore, { connected }: { readonly connected: boolean }): boolean {
  const { logger, transport } = core.options;
  if (logger === null || loggingEveryChange.has(core)) return true;
  const logged = entryOf(connections, transport);
  const destination = destinationOf(logger);
  if (logged.get(destination) === connected) return false;
  logged.set(destination, connected);
  return true;
}

export function isFirstToLogStall(core: NodeCore): boolean {
  const { logger, clock } = core.options;
  if (logger === null) return true;
  const logged = entryOf(stalls, clock);
  const destination = destinationOf(logger);
  const last = logged.get(destination);
  if (last !== undefined && last.boot !== core.boot && core.now() - last.atMs < SAME_STALL_MS) return false;
  logged.set(destination, { atMs: core.now(), boot: core.boot });
  return true;
}

function entryOf<Value>(map: WeakMap<object, ByDestination<Value>>, key: object): ByDestination<Value> {
  const entry = map.get(key) ?? new WeakMap<object, Value>();
  map.set(key, entry);
  return entry;
}
