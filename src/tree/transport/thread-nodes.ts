/**
 * The running nodes of this thread. Such nodes exchange few heartbeats or none, so their silence says nothing, and
 * they stall together. Local sessions, leases and watchers look here instead of asking.
 *
 * Simulated processes share a thread, but each has its own clock. So there is one table for each clock.
 */
import type { Clock } from "../../base/time/clock.js";
import type { Transport } from "./transport.js";

export interface ThreadNode {
  readonly core: { readonly path: string; readonly boot: string; readonly options: { readonly transport: Transport } };
}

const byClock = new WeakMap<Clock, ThreadNodes<ThreadNode>>();
/** A watcher knows only its transport. The key is the transport's `locals`, which a wrapper shares with what it wraps. */
const byLocals = new WeakMap<object, Set<ThreadNodes<ThreadNode>>>();

/** Separate trees may have the same paths, and with a seeded `random` the same boot ids. Lists have the newest node last. */
export class ThreadNodes<Node extends ThreadNode> {
  readonly #byBoot = new Map<string, readonly Node[]>();
  readonly #byPath = new Map<string, readonly Node[]>();

  add(node: Node): void {
    const { path, boot, options } = node.core;
    this.#byBoot.set(boot, this.withBoot(boot).concat(node));
    this.#byPath.set(path, this.at(path).concat(node));
    const { locals } = options.transport;
    if (locals === undefined) return;
    locals.add(boot);
    byLocals.set(locals, (byLocals.get(locals) ?? new Set()).add(this));
  }

  delete(node: Node): void {
    const { path, boot, options } = node.core;
    unlist(this.#byBoot, boot, node);
    unlist(this.#byPath, path, node);
    options.transport.locals?.delete(boot);
  }

  withBoot(boot: string): readonly Node[] {
    return this.#byBoot.get(boot) ?? [];
  }

  at(path: string): readonly Node[] {
    return this.#byPath.get(path) ?? [];
  }

  /** The core of a child whose session is within this thread. It knows what is not worth a report. */
  coreOf(child: {
    readonly isLocal: boolean;
    readonly isOpen: boolean;
    readonly boot: string;
  }): Node["core"] | undefined {
    return child.isLocal && child.isOpen ? this.withBoot(child.boot).at(-1)?.core : undefined;
  }
}

function unlist<Node>(lists: Map<string, readonly Node[]>, key: string, node: Node): void {
  const others = lists.get(key)?.filter((each) => each !== node) ?? [];
  if (others.length === 0) lists.delete(key);
  else lists.set(key, others);
}

export function threadNodesOf(clock: Clock): ThreadNodes<ThreadNode> {
  if (!byClock.has(clock)) byClock.set(clock, new ThreadNodes());
  return byClock.get(clock) as ThreadNodes<ThreadNode>;
}

/** Whether a node runs at this path on a transport that never leaves the thread. */
export function runsLocally({ locals }: Transport, path: string): boolean {
  if (locals === undefined) return false;
  const nodes = [...(byLocals.get(locals) ?? [])].flatMap((table) => table.at(path));
  return nodes.some(({ core }) => core.options.transport.locals === locals);
}
