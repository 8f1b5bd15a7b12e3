/** The options of `nodePaths`, and their checks. */
import type { CoordinationState } from "../../../machines/node/coordination.js";
import { InvalidOptionError } from "../../base/errors.js";
import { callable, known, list, record } from "../../base/option-checks.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { Node, NodeExtension } from "../../node-api/node.js";
import type { NodeOptions } from "../../tree/node/options/options.js";
import { STATES } from "../../tree/protocol/messages.js";
import type { Here } from "../world/simulated-world.js";

/** Creates the node under test with the given transport, clock and source of random numbers. It need not start it. */
export type NodeUnderTest<Tested extends Node = Node> = (here: Here) => Tested;

/** Your assertions for one state, which throw to fail the path. `ready` has the ids of the children that are ready. */
export type NodeCheck<Tested extends Node = Node> = (
  node: Tested,
  situation: { readonly ready: readonly string[] },
) => unknown;

export interface NodeTestOptions<Tested extends Node = Node> {
  /** The children that the node must declare. The model takes `critical` from here. @default those that it declares */
  readonly children?: readonly { readonly id: string; readonly critical?: boolean }[] | NodeOptions["children"];
  /** Your checks by state. Each runs after every step that leaves the node in that state. @default none */
  readonly states?: { readonly [State in CoordinationState]?: NodeCheck<Tested> };
  /**
   * What each stand-in serves, by a child's id or by a full path, such as the parent's. An id wins over a path.
   *
   * Give `commands`, or `extend: (node) => node.serve(…)` for a contract.
   *
   * @default nothing
   */
  readonly standIns?: Readonly<Record<string, Pick<NodeOptions, "commands"> & Pick<NodeExtension, "extend">>>;
}

/** A child as the model knows it. */
export interface ModelChild {
  readonly id: string;
  readonly critical: boolean;
  readonly isSupervised: boolean;
}

/** The number of situations grows with the square of the number of children. */
const CHILDREN_MAX = 20;

/** @throws InvalidOptionError */
export function checkOptions(options: NodeTestOptions): void {
  known("options", record("options", options), ["children", "states", "standIns"]);
  const { states = {}, standIns = {} } = options;
  known("states", record("states", states), STATES);
  for (const [state, check] of Object.entries(states)) if (check !== undefined) callable(`states.${state}`, check);
  for (const [id, standIn] of Object.entries(record("standIns", standIns))) {
    known(`standIns.${id}`, record(`standIns.${id}`, standIn), ["commands", "extend"]);
  }
}

/** Calls the user's function, and checks that the node lives in the simulation. @throws InvalidOptionError */
export function createTested(create: NodeUnderTest, { transport, clock, random }: Here): [Node, NodeCore] {
  const node = callable("create", create)({ transport, clock, random });
  const core = coreOf(node);
  if (core === undefined || core.isClient) {
    throw new InvalidOptionError("create", node, "a function that returns the result of createNode, not a promise");
  }
  if (core.options.clock.wallNow() !== clock.wallNow() || core.options.transport !== transport) {
    const rule = "a function that passes its argument on: (here) => createNode({ path, children, ...here })";
    throw new InvalidOptionError("create", create, rule);
  }
  return [node, core];
}

/** The node's children in their order of start. @throws InvalidOptionError */
export function modelChildren({ options: { children } }: NodeCore, options: NodeTestOptions): readonly ModelChild[] {
  const given = list<{ readonly id: string; readonly critical?: boolean }>("children", options.children ?? children);
  const criticalById = new Map(given.map((child, place) => [record(`children[${place}]`, child).id, child.critical]));
  const ids = children.map(({ id }) => id);
  if (given.length !== ids.length || !ids.every((id) => criticalById.has(id))) {
    const rule = `the children that the node declares (${ids.join(", ") || "none"})`;
    throw new InvalidOptionError("children", [...criticalById.keys()].join(", "), rule);
  }
  if (ids.length > CHILDREN_MAX)
    throw new InvalidOptionError("children", ids.length, `at most ${CHILDREN_MAX} children`);
  return children.map(({ id, owned }) => ({
    id,
    critical: criticalById.get(id) === true,
    isSupervised: owned !== null,
  }));
}
