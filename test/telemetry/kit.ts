/** A root that hosts services and two leaves, all with the same telemetry, in virtual time. */
import { memoryLog, type Telemetry } from "../../src/index.js";
import { hosting } from "../../src/services.js";
import { World, type WorldNodeOptions } from "../node/kit.js";

export async function measuredTree(telemetry: Telemetry | readonly Telemetry[], leaf: Partial<WorldNodeOptions> = {}) {
  const world = new World();
  const shop = world.node({ path: "shop", telemetry, ...hosting(memoryLog({ clock: world.clock })) });
  const [a, b] = [
    world.node({ path: "shop.a", telemetry, ...leaf }),
    world.node({ path: "shop.b", telemetry, ...leaf }),
  ];
  await world.settle(shop.start());
  await world.up(shop, a, b);
  await world.until(() => shop.status.available === 3);
  return { world, shop, a, b };
}
