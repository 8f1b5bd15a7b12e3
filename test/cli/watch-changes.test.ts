import { expect, test, vi } from "vitest";
import { printChanges } from "../../src/cli/terminal/tree.js";
import { createClient } from "../../src/index.js";
import { puppet, stage } from "../machine-nodes/stage.js";
import { World } from "../tree/node/kit.js";

test.for([false, true])("watch calls a subtree UNKNOWN while its top is gone, with json: %s", async (json) => {
  using log = vi.spyOn(console, "log").mockReturnValue();
  const world = new World();
  const a = world.node({ path: "shop.a" });
  await world.up(world.node({ path: "shop" }), a, world.node({ path: "shop.a.x" }));
  await world.run(2_000);
  const view = await world.settle(world.client().followTree("shop.a"));
  const printing = printChanges(view, { json }, world.clock);
  const states = () =>
    [/(?: {2}|")shop\.a[ "]/, /shop\.a\.x/].map(
      (path) => /[A-Z]{6,}/.exec(log.mock.calls.map(String).findLast((line) => path.test(line)) ?? "")?.[0],
    );
  await world.end(a);
  await world.run(5_000);
  expect(states()).toEqual(["UNKNOWN", "UNKNOWN"]);
  await world.up(world.node({ path: "shop.a" }));
  await world.run(5_000);
  expect(states()).toEqual(["SYNCHRONIZED", "SYNCHRONIZED"]);
  view.close();
  await printing;
});

/** `shop.a.x` and `shop.a.y` run in processes of their own, and `shop.a.x.leaf` in that of its parent. */
async function watchedShop() {
  const log = vi.spyOn(console, "log").mockReturnValue();
  const { world, add } = stage();
  add("shop");
  add("shop.a");
  add("shop.a.x", { children: [{ id: "leaf", machine: puppet() }] });
  add("shop.a.y");
  const client = world.client("viewer", (here) => createClient({ root: "shop", name: "viewer", ...here }));
  await world.run(5_000);
  const following = client.followTree("shop");
  await world.run(2_000);
  const view = await following;
  const printing = printChanges(view, { json: true }, client.clock);
  const lines = () => log.mock.calls.map(([line]) => JSON.parse(line));
  return {
    world,
    add,
    removed: () => lines().flatMap(({ type, path }) => (type === "removed" ? [path] : [])),
    stateOf: (wanted: string) => lines().findLast(({ path }) => path === wanted).state,
    async [Symbol.asyncDispose]() {
      view.close();
      await printing;
      log.mockRestore();
    },
  };
}

test("watch reports no running node as removed while its parent is down", async () => {
  await using shop = await watchedShop();
  shop.world.kill("shop.a");
  await shop.world.run(30_000);
  expect(shop.stateOf("shop.a.x.leaf")).toBe("UNKNOWN");
  shop.world.restart("shop.a");
  await shop.world.run(30_000);
  expect(shop.stateOf("shop.a.x.leaf")).toBe("SYNCHRONIZED");
  expect(shop.removed()).toEqual([]);
});

test("watch reports no running node as removed while processes come back from an outage", async () => {
  await using shop = await watchedShop();
  const hosts = ["shop", "viewer", "shop.a", "shop.a.x", "shop.a.y"].map((name) => shop.world.host(name));
  for (const host of hosts) host.disconnect();
  await shop.world.run(72_000);
  for (const host of hosts) {
    host.reconnect();
    await shop.world.run(8_000);
  }
  await shop.world.run(60_000);
  expect(shop.stateOf("shop.a.x.leaf")).toBe("SYNCHRONIZED");
  expect(shop.removed()).toEqual([]);
});

test("watch reports a node as removed that does not join its parent's successor", async () => {
  await using shop = await watchedShop();
  shop.world.kill("shop.a");
  shop.world.kill("shop.a.x");
  await shop.world.run(30_000);
  shop.world.restart("shop.a");
  await shop.world.run(30_000);
  expect(new Set(shop.removed())).toEqual(new Set(["shop.a.x", "shop.a.x.leaf"]));
});

test("watch reports at once that a new parent has removed its child", async () => {
  await using shop = await watchedShop();
  const parent = shop.add("shop.b");
  await shop.world.run(2_000);
  void parent.startChild({ id: "job", machine: puppet() });
  await shop.world.run(2_000);
  void parent.terminateChild("job").then(() => parent.deleteChild("job"));
  await shop.world.run(2_000);
  expect(shop.removed()).toEqual(["shop.b.job"]);
});
