/** A service of a known capacity in a simulated tree, with a caller in another branch. */
import { createNode, type Node, type NodeOptions, pool, type PoolOptions } from "../../../src/index.js";
import type { SimulatedWorld } from "../../../src/testing/world/simulated-world.js";

export const SHAPES = ["node", "pool", "limited pool", "direct pool"] as const;
export type Shape = (typeof SHAPES)[number];

export const MEMBERS = ["a", "b", "c", "d"] as const;
const SLOTS_PER_MEMBER = 2;
/** Of every shape. */
export const SLOTS = MEMBERS.length * SLOTS_PER_MEMBER;

const POOLS: Readonly<Record<Exclude<Shape, "node">, PoolOptions>> = {
  pool: {},
  "limited pool": { callsPerMemberMax: SLOTS_PER_MEMBER },
  "direct pool": { direct: true },
};

export interface Service {
  readonly caller: Node;
  readonly path: string;
  /** The fields of all nodes' warnings and errors. */
  readonly logged: readonly Readonly<Record<string, unknown>>[];
}

/** `optionsOf` gives the options of each node that runs handlers. Its process has the name `id`. */
export async function startService(
  world: SimulatedWorld,
  shape: Shape,
  optionsOf: (id: string) => Pick<NodeOptions, "commands" | "queueMax" | "linkQueueMax" | "concurrency">,
): Promise<Service> {
  const logged: Record<string, unknown>[] = [];
  const keep = (fields: object): void => void logged.push({ ...fields });
  const logger = { debug() {}, info() {}, warn: keep, error: keep };
  const start = (name: string, options: Omit<NodeOptions, "transport">): Node =>
    world.process(name, (here) => createNode({ ...here, logger, ...options }));
  const path = "shop.search";
  start("shop", { path: "shop", children: shape === "node" ? [] : [pool("search", POOLS[shape])] });
  const caller = start("web", { path: "shop.web" });
  if (shape === "node") start("a", { path, concurrency: SLOTS, ...optionsOf("a") });
  else for (const id of MEMBERS) start(id, { path: `${path}.${id}`, concurrency: SLOTS_PER_MEMBER, ...optionsOf(id) });
  await world.run(3_000);
  logged.length = 0;
  return { caller, path, logged };
}
