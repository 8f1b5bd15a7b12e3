/** Creates the nodes that surround a node under test, with what `standIns` gives them to serve. */
import { InvalidOptionError } from "../../base/errors.js";
import { createNode } from "../../create-node.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { Node } from "../../node-api/node.js";
import { isPath, rootOf, splitTarget } from "../../tree/protocol/path.js";
import type { Here } from "../world/simulated-world.js";
import type { NodeTestOptions } from "./options.js";

type Served = NonNullable<NodeTestOptions["standIns"]>[string];

interface StandInSettings {
  /** Runs for each stand-in. */
  readonly extend?: ((standIn: Node) => void) | undefined;
  /** Whether descendants with machines really run, so that a listed child can have stand-ins below it. */
  readonly runsMachines?: boolean | undefined;
}

export class NodeStandIns {
  readonly #tested: NodeCore;
  readonly #extendEach: ((standIn: Node) => void) | undefined;
  readonly #byPath = new Map<string, Served>();

  /** @throws InvalidOptionError */
  constructor(tested: NodeCore, { standIns = {} }: NodeTestOptions, settings: StandInSettings = {}) {
    this.#tested = tested;
    this.#extendEach = settings.extend;
    const ids = tested.options.children.map(({ id }) => id);
    const runsListed = settings.runsMachines === true && Boolean(tested.options.supervision.template);
    for (const [key, served] of Object.entries(standIns)) {
      if (ids.includes(key)) this.#byPath.set(`${tested.path}.${key}`, served);
      else if (!this.#byPath.has(key)) this.#byPath.set(checkPath(key, tested.path, ids, runsListed), served);
    }
  }

  /** The ids of the stand-ins that the one at this path supervises. The test starts the node's ancestors itself. */
  childIdsOf(path: string): readonly string[] {
    const ids = new Set([...this.#byPath.keys()].flatMap((other) => idTowards(path, other) ?? []));
    return [...ids].filter((id) => id !== idTowards(path, this.#tested.path));
  }

  create(path: string, here: Here): Node {
    const { transport, clock, random } = here;
    const { treeId, heartbeat, failureDetector, initTimeoutMs } = this.#tested.options;
    const shared = { transport, clock, random, treeId, heartbeat, failureDetector, initTimeoutMs };
    const children = this.childIdsOf(path).map((id) => ({ id, start: () => this.create(`${path}.${id}`, here) }));
    const served = this.#byPath.get(path);
    const extend = (standIn: Node): void => {
      this.#extendEach?.(standIn);
      served?.extend?.(standIn);
    };
    return createNode({ path, children, ...shared, ...served, ...(this.#extendEach && { extend }) });
  }
}

/** The id of the child through which `from` reaches `to`; null if `to` is not its descendant. */
function idTowards(from: string, to: string): string | null {
  return to.startsWith(`${from}.`) ? splitTarget(to.slice(from.length + 1)).childId : null;
}

function checkPath(key: string, testedPath: string, ids: readonly string[], runsListed: boolean): string {
  const root = rootOf(testedPath);
  const childId = idTowards(testedPath, key);
  const isOtherNode = isPath(key) && rootOf(key) === root && key !== testedPath;
  const isBelowListed = runsListed && key !== `${testedPath}.${childId}`;
  if (isOtherNode && (childId === null || ids.includes(childId) || isBelowListed)) return key;
  const rule = `the id of a declared child (${ids.join(", ") || "none"}), or the full path of another node in ${root}`;
  throw new InvalidOptionError(`standIns.${key}`, key, rule);
}
