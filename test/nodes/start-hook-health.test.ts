import { expect, test } from "vitest";
import { World } from "../tree/node/kit.js";

test("health names the start hook that is running", async () => {
  const world = new World();
  const shop = world.node({ path: "shop" });
  shop.onStart("database", () => new Promise<void>((resolve) => world.clock.setTimeout(resolve, 5_000)));
  expect(shop.health.why).toBe("it was not started: call start()");
  const starting = shop.start();
  await world.run(1_000);
  expect(shop.health).toMatchObject({ ready: false, why: "its start hook database has not finished" });
  await world.settle(starting);
  await world.run(1_000);
  expect(shop.health).toMatchObject({ ready: true, why: "" });
});
