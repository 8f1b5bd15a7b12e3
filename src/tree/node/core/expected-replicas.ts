/** Passes the replicas that a new root finds in its log to the features that wait for their reports. */
import type { NodeCore } from "./core.js";

export interface ExpectedReplicas {
  readonly paths: readonly string[];
  readonly sinceMs: number;
}

const expectations = new WeakMap<NodeCore, ExpectedReplicas>();
const listeners = new WeakMap<NodeCore, (expected: ExpectedReplicas) => void>();

/**
 * Without this call, a new root waits for all of the time that replicas have to reach it. That time begins after
 * `savedMs`, so that an election which a suspicion has shortened takes no live actors from a living replica (EV1).
 */
export function expectReplicas(root: NodeCore, paths: readonly string[], savedMs = 0): void {
  const expected = { paths, sinceMs: root.now() + savedMs };
  expectations.set(root, expected);
  listeners.get(root)?.(expected);
}

/** Sets the root's one listener, and calls it at once if the replicas are known. */
export function onExpectedReplicas(root: NodeCore, listener: (expected: ExpectedReplicas) => void): void {
  const expected = expectations.get(root);
  listeners.set(root, listener);
  if (expected !== undefined) listener(expected);
}
