import { expect, test, vi } from "vitest";
import { printChanges } from "../../src/cli/terminal/tree.js";
import { World } from "../tree/node/kit.js";

test.for([false, true])("watch calls a subtree UNKNOWN while its top is gone, with json: %s", async (json) => {
  using log = vi.spyOn(console, "log").mockReturnValue();
  const world = new World();
  const a = world.node({ path: "shop.a" });
  await world.up(world.node({ path: "shop" }), a, world.node({ path: "shop.a.x" }));
  await world.run(2_000);
  const view = await world.settle(world.client().followTree("shop.a"));
  const printing = printChanges(view, { json });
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
