/** What a new root knows of the time before it: the root that it has replaced, and the replicas that it waits for. */
import type { NodeCore } from "../../tree/node/core/core.js";

/** The replica of a root that was replaced without having resigned. */
export interface FormerRoot {
  readonly path: string;
  /** For how long no root had answered it when its successor took over, in milliseconds. */
  readonly silentMs: number;
}

/** The replicas that a new root finds in its log, and from when on it waits for their reports. */
export interface ExpectedReplicas {
  readonly paths: readonly string[];
  readonly sinceMs: number;
}

const formerRoots = new WeakMap<NodeCore, FormerRoot & { readonly replacedAtMs: number }>();
const expectations = new WeakMap<NodeCore, ExpectedReplicas>();
const listeners = new WeakMap<NodeCore, (expected: ExpectedReplicas) => void>();

export function noteFormerRoot(root: NodeCore, former: FormerRoot): void {
  formerRoots.set(root, { ...former, replacedAtMs: root.now() });
}

/** Returns the replica that this root has replaced within the last `leaseMs`, if any (EV2). */
export function formerRootOf(root: NodeCore, leaseMs: number): FormerRoot | undefined {
  const former = formerRoots.get(root);
  return former !== undefined && root.now() - former.replacedAtMs < leaseMs ? former : undefined;
}

/**
 * Without this call, a new root waits for all of the time that replicas have to reach it. That time begins after
 * `savedMs`, so that an election which a suspicion has shortened takes no live actors from a living replica (EV1).
 */
export function expectReplicas(root: NodeCore, paths: readonly string[], savedMs = 0): void {
  const expected = { paths, sinceMs: root.now() + savedMs };
  expectations.set(root, expected);
  listeners.get(root)?.(expected);
}

export function expectedReplicasOf(root: NodeCore): ExpectedReplicas | undefined {
  return expectations.get(root);
}

/** Calls the root's one listener with what is expected now, if anything, and after each `expectReplicas`. */
export function onExpectedReplicas(root: NodeCore, listener: (expected: ExpectedReplicas) => void): void {
  listeners.set(root, listener);
  const expected = expectations.get(root);
  if (expected !== undefined) listener(expected);
}
