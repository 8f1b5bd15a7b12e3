/** The list of machines also looks for an alias, which must not make it late. */
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { Observer } from "../../../src/operations/observe/observer.js";
import { Cluster } from "../../actors/cluster/kit.js";

test("a prefix without machines gives an empty list while another node is stalled", async () => {
  const cluster = new Cluster({ isHosting: false });
  cluster.node("till", { machine: createMachine({}) } as never);
  await cluster.world.run(5_000);
  cluster.world.host("till").pause(5_000);
  const list = new Observer(cluster.root, { timeoutMs: 1_500 }).read("machines", { prefix: "shop.jobs" });
  expect(await cluster.settle(list)).toMatchObject({ items: [] });
});
