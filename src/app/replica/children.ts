/** The children of a replica: how they are supervised, and how the start waits for them. */
import { unlessAborted } from "../../base/async/abort.js";
import { ChildExistsError, InvalidOptionError } from "../../base/errors.js";
import { record } from "../../base/option-checks.js";
import { nodeTemplate } from "../../nodes/create-node.js";
import { type AllNodeOptions, withoutMachines } from "../../machine-nodes/children.js";
import type { MachineNodeOptions } from "../../node-api/machine-options.js";
import type { Node } from "../../node-api/node.js";
import { OF_REPLICA } from "../../tree/node/options/child-options.js";
import type { NodeOptions } from "../../tree/node/options/options.js";
import { resolveNodeOptions } from "../../tree/node/options/resolve-options.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { runtimeOf } from "../../node-api/runtime-of.js";

type ChildOptions = Pick<MachineNodeOptions, "children" | "supervision"> & Pick<NodeOptions, "thresholds">;

/** Only critical children count for the replica's state. */
const NEVER = { count: Number.MAX_SAFE_INTEGER };

/** Returns the options of the replica's node that concern its children. @throws InvalidOptionError */
export function childOptionsOf({ children, parts, startTimeoutMs }: ResolvedAppOptions): ChildOptions {
  const { supervision = {}, thresholds = {}, children: ofNode } = parts.node ?? {};
  if (children !== undefined && ofNode !== undefined)
    throw new InvalidOptionError("parts.node.children", "a list", "left out where the option children is given");
  if (children !== undefined && typeof children !== "function" && !Array.isArray(children))
    throw new InvalidOptionError("children", children, "a list, or a function that returns one");
  const ofReplica = { ...record("supervision", supervision), [OF_REPLICA]: { startTimeoutMs } };
  return {
    ...(children !== undefined && typeof children !== "function" && { children }),
    supervision: ofReplica,
    thresholds: { degraded: NEVER, failed: NEVER, ...record("thresholds", thresholds) },
  };
}

/** Starts the children that the option `children` has returned, as if the node had listed them. @throws InvalidOptionError */
export function addChildren(node: Node, nodeOptions: AllNodeOptions, children: ChildOptions["children"]): void {
  if (!Array.isArray(children)) {
    // The rejection of an async function would otherwise end the process.
    Promise.resolve(children).catch(() => {});
    throw new InvalidOptionError("children", children, "a function that returns a list, and is not async");
  }
  const runtime = runtimeOf(node);
  const resolved = resolveNodeOptions(withoutMachines({ ...nodeOptions, children }, nodeTemplate));
  for (const { id, critical, owned } of resolved.children) {
    if (runtime.children.get(id) !== undefined) throw new ChildExistsError(`${node.path}.${id}`);
    runtime.children.declare(id, critical, { isRemote: owned === null });
    if (owned !== null) runtime.owned.declare(id, owned);
  }
}

/** Resolves when the first start of each declared child has succeeded or failed, or the replica stands by for it. */
export async function untilChildrenStarted(node: Node, signal: AbortSignal): Promise<void> {
  const { singletons } = runtimeOf(node).owned;
  if (singletons !== null)
    await unlessAborted(Promise.all(node.whichChildren().map(({ id }) => singletons.untilAnswered(id))), signal);
  const isStarting = (): boolean =>
    node.whichChildren().some(({ state, generation }) => state === "starting" && generation === 1);
  if (!isStarting()) return;
  for await (const _ of node.events("supervision.decided", { signal })) if (!isStarting()) return;
  signal.throwIfAborted();
}

/** Returns the id of a critical child that was started and does not run. */
export function missingCriticalChild(node: Node): string | undefined {
  const missing = node.whichChildren().filter(({ state, generation }) => generation > 0 && state !== "running");
  return missing.find(({ id }) => node.getChildSpec(id).critical === true)?.id;
}
