/** Calls spell their retry options as tasks and workflow steps do. */
import { expect, test } from "vitest";
import { World } from "./kit.js";

/** A drained child rejects every attempt. */
async function drainedTree() {
  const world = new World();
  const shop = world.node({ path: "shop", children: [{ id: "a" }] });
  const a = world.node({ path: "shop.a", commands: { work: () => 1 } });
  await world.up(shop, a);
  await world.settle(a.drain());
  return { world, shop };
}

test.for([
  { maxAttempts: 3, initialDelayMs: 10, maxDelayMs: 20 },
  { attemptsMax: 3, baseMs: 10, maxMs: 20 },
])("an idempotent command is sent as often as %o says", async (retry) => {
  const { world, shop } = await drainedTree();
  const outcome = await world.settle(shop.tryCommand("a", "work", null, { idempotent: true, retry }));
  expect(outcome).toMatchObject({ status: "notStarted", attempts: 3 });
  expect(outcome.durationMs).toBeLessThanOrEqual(40);
});

test.for([
  [{ maxAttempts: 0 }, "retry.maxAttempts"],
  [{ initialDelayMs: 50, maxDelayMs: 10 }, "retry.maxDelayMs"],
  [{ maxAttempts: 2, attemptsMax: 2 }, "retry.attemptsMax"],
] as const)("%o is rejected by name", async ([retry, name]) => {
  const { shop } = await drainedTree();
  await expect(shop.command("a", "work", null, { idempotent: true, retry })).rejects.toThrow(name);
});
