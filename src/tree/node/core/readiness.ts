/** Lets a service that runs on a node keep the node from being ready. */
import type { NodeCore } from "./core.js";

/** Returns why the node is not ready, or an empty string. */
type ReadinessCheck = () => string;

const checks = new WeakMap<NodeCore, Set<ReadinessCheck>>();

/** Returns a function that removes the check. */
export function addReadinessCheck(core: NodeCore, check: ReadinessCheck): () => void {
  const registered = checks.get(core) ?? new Set();
  checks.set(core, registered.add(check));
  return () => void registered.delete(check);
}

/** The reason of the first check that fails, or an empty string. */
export function failedReadinessCheck(core: NodeCore): string {
  return Array.from(checks.get(core) ?? [], (check) => check()).find((why) => why !== "") ?? "";
}
