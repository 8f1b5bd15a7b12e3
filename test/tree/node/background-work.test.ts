/** An orderly stop waits for the work that services run beside the handlers. */
import { expect, test } from "vitest";
import { sleep } from "../../../src/base/async/sleep.js";
import { addService } from "../../../src/tree/node/core/services.js";
import { World } from "./kit.js";

test.for(["node", "client", "tree"] as const)("the work of a stopping %s can still make calls", async (kind) => {
  const world = new World();
  const commands = { save: () => "saved" };
  const [shop, a] = [world.node({ path: "shop", commands }), world.node({ path: "shop.a", commands })];
  await world.up(shop, a);
  const client = world.client();
  await world.settle(client.ready());
  const [endpoint, target] = ({ node: [a, "shop"], client: [client, "shop.a"], tree: [shop, "shop.a"] } as const)[kind];
  const story: unknown[] = [];
  endpoint.onStop("database", () => void story.push("hook"));
  addService(endpoint, {
    drain: async () => {
      await sleep(world.clock, 4_000);
      story.push(await endpoint.call(target, "save"));
    },
  });

  const options = { timeoutMs: 10_000 };
  await world.settle(kind === "tree" ? shop.shutdownTree(options) : endpoint.stop(options));
  expect(story).toEqual(["saved", "hook"]);
});

test("work that never ends leaves time for the hooks", async () => {
  const world = new World();
  const shop = world.node({ path: "shop" });
  await world.up(shop);
  let isClosed = false;
  shop.onStop("database", () => void (isClosed = true));
  addService(shop, { drain: () => new Promise(() => {}) });
  await world.settle(shop.stop({ timeoutMs: 1_000 }), 1_000);
  expect(isClosed).toBe(true);
});
