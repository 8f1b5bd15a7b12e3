import { expect, it } from "vitest";
import { tasks } from "../../../src/services.js";
import { startShop } from "./shop.js";

it("tasks.result settles on the node whose actor waits for the same task", async () => {
  const shop = await startShop();
  await shop.send({ type: "bare", src: "task", ms: 5_000 });
  await shop.world.run(1_000);
  const ids: unknown[] = [];
  void tasks(shop.world.node(shop.hostName()))
    .result(shop.state.started[0] ?? "")
    .then(() => ids.push(shop.state.started[0]));
  expect([await shop.seen(10_000), ids.length]).toEqual([["done"], 1]);
});
