/** A tree whose root hosts services, in virtual time: two leaves, each in a process of its own. */
import type { Node } from "../../src/index.js";
import { hosting, type HostingOptions, locks } from "../../src/services.js";
import { World } from "../tree/node/kit.js";
import { type Engine, inMemory } from "./engines.js";

export async function hostedTree({
  engine = inMemory,
  ...options
}: HostingOptions & { readonly engine?: Engine } = {}) {
  const world = new World();
  const log = await engine.open(world);
  const shop = world.node({ path: "shop", ...hosting(log, options) });
  const [a, b] = [world.node({ path: "shop.a" }), world.node({ path: "shop.b" })];
  await world.settle(shop.start());
  await world.up(shop, a, b);
  return { world, log, shop, a, b };
}

/** Until so many wait for the lock. */
export async function untilWaiting(world: World, node: Node, name: string, count: number): Promise<void> {
  let waiting = -1;
  while (waiting !== count) ({ waiting } = await world.settle(locks(node).describe(name)));
}
