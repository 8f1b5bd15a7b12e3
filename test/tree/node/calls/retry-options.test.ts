/** Calls spell their retry options as tasks and workflow steps do, and take no option of another kind of call. */
import { expect, test } from "vitest";
import { World } from "../kit.js";

/** A drained child rejects every attempt. */
async function drainedTree() {
  const world = new World();
  const shop = world.node({ path: "shop", children: [{ id: "a" }] });
  const a = world.node({ path: "shop.a", commands: { work: () => 1 } });
  await world.up(shop, a);
  await world.settle(a.drain());
  return { world, shop };
}

test("an idempotent command is sent as often as retry says", async () => {
  const retry = { maxAttempts: 3, initialDelayMs: 10, maxDelayMs: 20 };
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

test.for([
  ["request", "commandId"],
  ["request", "key"],
  ["request", "minSyncVersion"],
  ["request", "until"],
  ["fanOut", "commandId"],
  ["command", "until"],
  ["call", "until"],
] as const)("%s rejects %s, which only another call has", async ([kind, option]) => {
  const { shop } = await drainedTree();
  const options = { [option]: { commandId: "order-1", key: "ada", minSyncVersion: 1, until: "first" }[option] };
  const calls = {
    request: () => shop.request("work", null, options),
    fanOut: async () => await shop.fanOut("*", "work", null, options).outcomes,
    command: () => shop.command("a", "work", null, options),
    call: () => shop.call("shop.a", "work", null, options),
  };
  await expect(calls[kind]()).rejects.toMatchObject({ code: "INVALID_OPTION", option });
});
