/**
 * Two trees with the same paths share their connections, and their stores have unusual limits. Nothing fails. Each tree must
 * list and watch exactly what its own store accepted.
 */
import { memoryLog } from "../../../../src/index.js";
import { hosting, type StoreOptions, stores } from "../../../../src/services.js";
import type { SimulatedHost } from "../../../../src/testing/index.js";
import { withTree } from "../slow-link.js";
import { pick } from "../stage.js";
import { Scenario } from "./scenario.js";

const MESSAGE_BYTES = 65_536;

export async function unusualLimits(seed: number): Promise<Scenario> {
  const world = new Scenario(seed, MESSAGE_BYTES);
  const hosts = [world.process().host, world.process().host] as const;
  const trees = ["shop", "shop-eu"].map((tree) => useTree(world, tree, hosts));
  await world.settle("the trees", Promise.all(trees), 600_000);
  return world;
}

async function useTree(world: Scenario, tree: string, [root, leaf]: readonly [SimulatedHost, SimulatedHost]) {
  const { random } = world;
  const limits: StoreOptions = {
    historyMax: pick(random, 1, 3, 20, 10_000),
    pastBytesMax: pick(random, 1, 50_000, 200_000, 67_108_864),
    pageMax: pick(random, 1, 7, 100_000),
    pageBytesMax: pick(random, 1, 262_144, 100_000_000),
  };
  const hosted = hosting(memoryLog({ clock: root.clock }), { store: limits });
  const shop = world.node(root, { path: "shop", transport: withTree(root.transport, tree), ...hosted });
  const web = world.node(leaf, { path: "shop.web", transport: withTree(leaf.transport, tree) });
  const pause = (ms: number): Promise<void> => new Promise((resolve) => void leaf.clock.setTimeout(resolve, ms));
  await Promise.all([shop.start(), web.start()]);

  const seen = { "quiet/": [] as unknown[], "busy/": [] as unknown[] };
  for (const [prefix, values] of Object.entries(seen)) {
    const watch = async (): Promise<void> => {
      for await (const { value } of stores(web).watch(prefix)) values.push(value);
    };
    watch().catch((error: unknown) => world.breaks(`a healthy watch with ${JSON.stringify(limits)}: ${String(error)}`));
  }
  await stores(web).get("ready");
  await pause(1_000);

  const written: string[] = [];
  const latest = new Map<string, string>();
  for (let round = 0; round < 5; round++) {
    const writes = Array.from({ length: 1 + Math.floor(random() * 8) }, async (_, place) => {
      const value = `${tree} ${round} ${place} `.padEnd(pick(random, 10, 2_000, 40_000), "x");
      written.push(value);
      latest.set(`busy/${place}`, value);
      await stores(shop).put(`busy/${place}`, value);
    });
    await Promise.all(writes);
    await pause(pick(random, 0, 100, 9_990, 11_000));
  }
  await stores(shop).put("quiet/banner", tree);
  await pause(12_000);

  const listed = (await stores(web).list("busy/")).entries.map(({ value }) => value);
  const expected = [...latest.keys()].toSorted().map((key) => latest.get(key));
  if (listed.join() !== expected.join()) world.breaks(`${tree} lists other values than it stored`);
  if (seen["busy/"].join() !== written.join()) world.breaks(`${tree} watched other values than it stored`);
  if (seen["quiet/"].join() !== tree) world.breaks(`the quiet watch of ${tree} got ${seen["quiet/"].length} values`);
}
