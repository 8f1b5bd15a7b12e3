/** Processes that take long to start, level after level: what is ready later than hoped is waited for, not begun anew. */
import { expect, test } from "vitest";
import { createNode, type Node, type OwnedChildSpec, type StartContext } from "../../../src/index.js";
import { World } from "../node/kit.js";

/** Of each process, on every level: two of them take longer than `initTimeoutMs`. */
const START_MS = 6_000;

test("a tree comes up although each level's processes take longer to start than the root's time leaves", async () => {
  const world = new World();
  let starts = 0;
  const slowly = (id: string, children: readonly OwnedChildSpec[]): OwnedChildSpec => ({
    id,
    start: async ({ path, clock, random }: StartContext): Promise<Node> => {
      starts++;
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, START_MS));
      return createNode({ path, transport: world.process().transport, clock, random, children });
    },
  });
  const root = world.node({ path: "shop", children: [slowly("orders", [slowly("eu", [])])] });
  await root.start();
  await world.until(() => root.state === "SYNCHRONIZED", "the tree is up", 30_000);
  expect(starts).toBe(2);
  await world.end(root);
});
