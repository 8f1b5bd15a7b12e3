/** The core runs the protocol with none of the features that `createNode` gives it. */
import { expect, test } from "vitest";
import { RunningNode } from "../../../src/nodes/create-node.js";
import type { NodeOptions } from "../../../src/tree/node/options/options.js";
import { resolveNodeOptions } from "../../../src/tree/node/options/resolve-options.js";
import { NodeRuntime } from "../../../src/tree/node/runtime.js";
import { World } from "./kit.js";

test("a tree without features synchronizes, passes on a command, restarts a child and stops", async () => {
  const world = new World();
  const bare = (options: Omit<NodeOptions, "transport">) => {
    const resolved = resolveNodeOptions({ ...options, clock: world.clock, transport: world.broker });
    return new RunningNode(new NodeRuntime(options.path, resolved));
  };
  const leaves: RunningNode[] = [];
  const startLeaf = ({ path }: { path: string }) => {
    leaves.push(bare({ path, commands: { whoami: () => `${path} #${leaves.length}` } }));
    return leaves.at(-1) as RunningNode;
  };
  const startOrders = ({ path }: { path: string }) => bare({ path, children: [{ id: "eu", start: startLeaf }] });
  const shop = bare({ path: "shop", children: [{ id: "orders", start: startOrders }] });
  await shop.start();
  await world.settle(shop.until("SYNCHRONIZED"));
  expect(await world.settle(shop.command("orders.eu", "whoami"))).toBe("shop.orders.eu #1");

  leaves[0]?.fail("a bug");
  await world.settle(leaves[0]?.ended as Promise<unknown>);
  const again = shop.command("orders.eu", "whoami", undefined, { idempotent: true });
  expect(await world.settle(again)).toBe("shop.orders.eu #2");

  await expect(world.settle(shop.tree("shop"))).rejects.toMatchObject({ code: "UNKNOWN_COMMAND" });
  await world.settle(shop.stop());
  expect(await leaves[1]?.ended).toBe("shutdown");
});
