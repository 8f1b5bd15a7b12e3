/**
 * Applies `authorize` and `confine` to `sendToActor`, `sendToRoom` and `callLive`. A replica makes these sends of its
 * descendants as its own calls, so that they outlive their sender. Such a send never travels through the nodes in
 * between, whose rules are therefore asked here, before the replica takes it.
 *
 * A _guard_ is a node with `authorize` or `confine`. Guards are found as the replica is: by transport and path.
 *
 * AUA1. Every guard above the sender decides, up to and including the node that makes the call.
 * AUA2. A guard that has ended still decides for the descendants that knew it, until a successor has its path.
 */
import { forbidden } from "../../machines/grants/grant.js";
import { parentPath, pathBelow, splitTarget } from "../tree/protocol/path.js";
import { nodesAt } from "../tree/transport/thread-nodes.js";
import type { Transport } from "../tree/transport/transport.js";
import type { NodeCore } from "../tree/node/core/core.js";
import { grantOf } from "./grant-of.js";
import { reportRejection } from "./rejected-children.js";
import { refusalBy } from "../tree/node/routing/authorization.js";

const SENDS = "sendToActor, sendToRoom and callLive";

/** The transports on which a guard has run. On any other, a send needs no search. */
const guardedTransports = new WeakSet<Transport>();

/** Each node's nearest guard above, as last seen. It may have ended since. */
const lastGuards = new WeakMap<NodeCore, NodeCore>();

/** Call it when a node begins to run. */
export function noteGuards(core: NodeCore): void {
  if (isGuard(core)) guardedTransports.add(core.options.transport);
  const guard = guardAbove(core);
  if (guard !== null) lastGuards.set(core, guard); // AUA2
}

/** Returns why `ancestor` must not make the call `name` for `sender`, or null if it may. */
export function whySendDenied(sender: NodeCore, ancestor: NodeCore, name: string): string | null {
  for (let node = sender; node !== ancestor;) {
    const guard = guardAbove(node);
    if (guard === null || pathBelow(ancestor.path, guard.path) === null) return null;
    lastGuards.set(node, guard); // AUA2
    const denial = denialBy(guard, sender, ancestor, name); // AUA1
    if (denial !== null) return denial;
    node = guard;
  }
  return null;
}

function guardAbove(core: NodeCore): NodeCore | null {
  if (!guardedTransports.has(core.options.transport)) return null;
  for (let path = parentPath(core.path); path !== null; path = parentPath(path)) {
    const guard = nodesAt(core, path).findLast(isGuard) ?? lastGuards.get(core);
    if (guard?.path === path) return guard;
  }
  return null;
}

export function isGuard({ options }: NodeCore): boolean {
  return options.authorize !== null || options.confine !== null;
}

function denialBy(guard: NodeCore, sender: NodeCore, ancestor: NodeCore, name: string): string | null {
  const child = confinedChildOf(guard, sender);
  if (child === null) return refusalBy(guard, { caller: sender.path, path: ancestor.path, name })?.message ?? null;
  const reason = 'actors cannot be granted; return "trusted" for a child of your own';
  const refusal = forbidden({ path: child }, `use ${SENDS}`, reason);
  reportRejection(guard, child, refusal);
  return refusal.message;
}

/** Returns the path of the guard's child that leads to the sender, or null if the guard trusts that child. */
function confinedChildOf(guard: NodeCore, sender: NodeCore): string | null {
  if (guard.options.confine === null) return null;
  const { childId } = splitTarget(pathBelow(guard.path, sender.path) ?? "");
  return grantOf(guard, childId) === null ? null : `${guard.path}.${childId}`;
}
