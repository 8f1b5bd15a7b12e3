/**
 * Reconciles the model of `nodePaths` with _added_ children, which the node starts at run time. The model knows only
 * the declared children, but added ones make the node DEGRADED while they start, and count for its thresholds.
 */
import {
  type ChildCounts,
  isComplete,
  isEnough,
  isFailure,
  NO_CHILDREN,
  type Thresholds,
} from "../../../machines/node/thresholds.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { Node } from "../../node-api/node.js";
import type { ChildInfo } from "../../tree/node/owned-children/child-operations.js";
import type { Visit } from "./model.js";

interface Tested {
  readonly node: Node;
  readonly core: NodeCore;
}

type Verdict = (counts: ChildCounts, thresholds: Thresholds) => boolean;

export function isDeclared(core: NodeCore, id: string): boolean {
  return core.options.children.some((child) => child.id === id);
}

function addedChildren({ node, core }: Tested): readonly ChildInfo[] {
  return node.whichChildren().filter(({ id }) => !isDeclared(core, id));
}

/** Whether a DEGRADED node would be SYNCHRONIZED without the added children that are not running yet. */
export function lacksOnlyAdded(tested: Tested): boolean {
  const { node, core } = tested;
  const { children, thresholds } = core.options;
  if (node.status.reasons.join() !== "children") return false;
  if (addedChildren(tested).every(({ state }) => state === "running")) return false;
  const missing = children.filter(({ id }) => node.child(id)?.link !== "alive");
  const ready = children.length - missing.length;
  const criticalUnavailable = missing.filter(({ critical }) => critical).length;
  return isComplete({ ...NO_CHILDREN, expected: children.length, ready, criticalUnavailable }, thresholds);
}

/** Whether the added children change what a threshold decides in this step, so that the model cannot predict it. */
export function dependsOnAdded(tested: Tested, { previous, step, snapshot }: Visit): boolean {
  const added = addedChildren(tested).length;
  const { counts, thresholds } = snapshot.context;
  const withAdded = { ...counts, expected: counts.expected + added, ready: counts.ready + added };
  const isInitTimeout = step.type === "timeout" && previous?.snapshot.value === "CONNECTING";
  const verdicts: readonly Verdict[] = isInitTimeout ? [isEnough] : [isComplete, isFailure];
  return verdicts.some((verdict) => verdict(counts, thresholds) !== verdict(withAdded, thresholds));
}
