/** A root that used its own services refused its own calls once it stopped: its hooks could write nothing, and each stop took seconds and warned. */
import { expect, it } from "vitest";
import { stores } from "../../src/services.js";
import { hostedTree } from "../coordination/kit.js";

it("a root that stops reaches its own host from its hooks, and ends at once", async () => {
  const { world, shop } = await hostedTree();
  await world.settle(stores(shop).put("key", 1, { isLeased: true }));
  let written: unknown;
  shop.onStop("last word", async () => (written = await stores(shop).update("key", (value: number) => value + 1)));
  await world.settle(shop.stop(), 500);
  expect(written).toBe(2);
});
