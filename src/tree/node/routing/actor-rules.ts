/**
 * The option `authorizeActors`. A replica makes its descendants' `sendToActor`, `sendToRoom` and `callLive` as its own
 * calls, so that they outlive their sender. Such a send never travels through the nodes in between, whose rules are
 * therefore asked here, before the replica takes it.
 *
 * A _guard_ is a node with `authorize` or `confine`. Guards are found as the replica is: by transport and path.
 *
 * AUA1. A guard's rules decide only if it has `authorizeActors: true`. Without that, its `authorize` is never called.
 * AUA2. A guard that has ended still decides for the descendants that knew it, until a successor has its path.
 */
import { forbidden } from "../../../../machines/grants/grant.js";
import { parentPath, pathBelow, splitTarget } from "../../protocol/path.js";
import { nodesAt } from "../../transport/thread-nodes.js";
import type { Transport } from "../../transport/transport.js";
import type { NodeCore } from "../core/core.js";
import { grantOf } from "../core/grant-of.js";
import { reportRejection } from "../core/rejected-children.js";
import { refusalBy } from "./authorization.js";

const SENDS = "sendToActor, sendToRoom and callLive";

/** One warning serves all guards of a transport, because a program may have thousands of nodes with the same rule. */
const warned = new WeakSet<Transport>();

/** Returns why `ancestor` must not make the call `name` for `sender`, or null if it may. */
export function whySendDenied(sender: NodeCore, ancestor: NodeCore, name: string): string | null {
  for (let node = sender; node !== ancestor;) {
    const guard = guardAbove(node);
    if (guard === null || pathBelow(ancestor.path, guard.path) === null) return null;
    node.guard = guard; // AUA2
    const { authorizeActors } = guard.options;
    if (authorizeActors === null) warnOfSkippedRule(guard, sender);
    const denial = authorizeActors === true ? denialBy(guard, sender, ancestor, name) : null; // AUA1
    if (denial !== null) return denial;
    node = guard;
  }
  return null;
}

/** A node that begins to run keeps the result as its `guard` (AUA2). */
export function guardAbove(core: NodeCore): NodeCore | null {
  for (let path = parentPath(core.path); path !== null; path = parentPath(path)) {
    const guard = nodesAt(core, path).findLast(isGuard) ?? core.guard;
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

function warnOfSkippedRule(guard: NodeCore, sender: NodeCore): void {
  if (warned.has(guard.options.transport)) return;
  const rule = skippedRuleOf(guard, sender);
  if (rule === null) return;
  warned.add(guard.options.transport);
  guard.log.warn(
    { event: "rule.skipped", path: guard.path, rule, caller: sender.path },
    `the option ${rule} of ${guard.path} does not apply to the ${SENDS} of ${sender.path}; set authorizeActors to true to apply it, or to false to confirm this`,
  );
}

function skippedRuleOf(guard: NodeCore, sender: NodeCore): "authorize" | "confine" | null {
  if (confinedChildOf(guard, sender) !== null) return "confine";
  // A replica's rule is written for its outside callers, and no rule checks its node's own calls.
  return guard.options.authorize !== null && guard.replica === null ? "authorize" : null;
}
