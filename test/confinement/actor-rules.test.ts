import { expect, test } from "vitest";
import { whySendDenied } from "../../src/confinement/actor-rules.js";
import { runtimeOf } from "../../src/node-api/runtime-of.js";
import { World } from "../tree/node/kit.js";

test("a rule for actors still decides after a second copy of its node has ended", async () => {
  const world = new World();
  const process = world.process();
  const guarded = { process, path: "shop.plugins", authorize: () => false };
  const shop = world.node({ process, path: "shop" });
  const copy = world.node(guarded);
  await shop.start();
  await world.node(guarded).start();
  await copy.start();
  await world.settle(copy.stop());
  const plugin = world.node({ process, path: "shop.plugins.mail" });
  await plugin.start();

  expect(whySendDenied(runtimeOf(plugin).core, runtimeOf(shop).core, "send")).toContain("shop.plugins");
});
