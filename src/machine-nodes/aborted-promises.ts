/** Tells a node which promises its machines have aborted, and how long it may wait for them (`core/aborted-work.ts`). */
import { lastToken } from "../tree/protocol/path.js";
import type { AbortedPromise } from "../statechart/abort.js";
import { surroundingsOf } from "../statechart/host.js";
import { isUnderLock } from "../statechart/machine-leases.js";
import { nodesAt } from "../tree/transport/thread-nodes.js";
import { abortedWorkEnded, addAbortedWork, limitAbortedWork, OWN_MACHINE } from "../tree/node/core/aborted-work.js";
import type { NodeCore } from "../tree/node/core/core.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import type { NodeRuntime } from "../tree/node/runtime.js";

/** Names the machine of this XState system within its node. */
export function ownerOfSystem(system: object): string {
  const { actor } = surroundingsOf(system);
  return actor === undefined ? OWN_MACHINE : `${actor.kind}/${actor.id}`;
}

/**
 * A promise that has never read its signal cannot know of the abort, so waiting would not make it end sooner. It is waited for
 * only if it works under a lock.
 */
export function followAbortedPromise(system: object, id: string, aborted: AbortedPromise): void {
  const { result, reason, hasReadSignal } = aborted;
  if (!hasReadSignal && !isUnderLock(system)) return;
  const { node } = surroundingsOf(system);
  const core = node && coreOf(node);
  if (core !== undefined) addAbortedWork(core, { owner: ownerOfSystem(system), id, result, reason }, stopMsOf(core));
}

/** Waits for aborted promises in a graceful stop, and leaves the stop hooks their time. Returns null if there are none. */
export function drainAbortedWork({ core, ending }: NodeRuntime, owner?: string): Promise<void> | null {
  limitAbortedWork(core, ending.childMs);
  return abortedWorkEnded(core, owner);
}

/** The node's `shutdown` if a supervisor in this thread gives it one, or else its `shutdownTimeoutMs`. */
function stopMsOf(core: NodeCore): number {
  const id = lastToken(core.path);
  const parents = core.parentPath === null ? [] : nodesAt(core, core.parentPath);
  const owned = parents.map(({ owner }) => (owner as NodeRuntime | null)?.owned).findLast((each) => each?.owns(id));
  const shutdown = owned?.supervision.machine.get(id)?.plan.shutdown;
  return typeof shutdown === "number" ? shutdown : core.options.shutdownTimeoutMs;
}
