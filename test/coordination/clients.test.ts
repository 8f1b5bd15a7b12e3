import { expect, test } from "vitest";
import { locks } from "../../src/services.js";
import { CLIENT_USES } from "./client-uses.js";
import { hostedTree } from "./kit.js";

test.each(Object.entries(CLIENT_USES))("clients use %s", async (_, use) => {
  const { world } = await hostedTree();
  await expect(world.settle(use(world.client(), world.client()), 2_000)).resolves.toBeUndefined();
});

test("a client that is cut off knows that it has lost its lock before another gets it", async () => {
  const { world, a } = await hostedTree();
  const web = world.client();
  const held = await world.settle(locks(web).acquire("stock"));
  world.processOf(web).disconnect();
  await world.settle(locks(a).acquire("stock", { timeoutMs: 60_000 }));
  expect(held.signal.aborted).toBe(true);
});
