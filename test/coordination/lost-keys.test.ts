/** A node that runs on without its ephemeral keys says so. */
import { expect, test } from "vitest";
import { createNode, memoryLog } from "../../src/index.js";
import { hosting, stores } from "../../src/services.js";
import { SimulatedWorld } from "../../src/testing/index.js";
import { recorder } from "../app/shop.js";

async function announced() {
  const { logger, warnings } = recorder();
  const world = new SimulatedWorld({ seed: 1 });
  world.process("shop", (here) => createNode({ path: "shop", ...here, ...hosting(memoryLog({ clock: here.clock })) }));
  const search = world.process("search", (here) => createNode({ path: "shop.search", ...here, logger }));
  await world.run(3_000);
  const writing = stores(search).put("services/search", "10.0.0.7", { isLeased: true });
  await world.run(3_000);
  await writing;
  return { world, search, losses: () => warnings.filter(({ event }) => event === "store.keysLost") };
}

test("a lost lease names the keys that have ended with it", async () => {
  const { world, losses } = await announced();
  world.network.partition(["shop"], ["search"]);
  await world.run(20_000);
  world.network.heal();
  await world.run(60_000);
  expect(losses()).toMatchObject([{ keys: ["services/search"], count: 1 }]);
});

test("a stop is no loss", async () => {
  const { world, search, losses } = await announced();
  await Promise.all([search.stop(), world.run(30_000)]);
  expect(losses()).toEqual([]);
});
