/** No room: a caller is refused or waits, as it chooses, and what is urgent waits behind nobody. */
import { describe, expect, it } from "vitest";
import { gate, World } from "../kit.js";

/** A parent and a child with room for few calls; its handler `work` ends when the gate opens. */
async function narrow() {
  const world = new World();
  const { opened, open } = gate();
  const done: number[] = [];
  const commands = {
    work: async (input: number) => {
      await opened;
      done.push(input);
    },
    renew: () => "renewed",
  };
  const shop = world.node({ path: "shop", children: [{ id: "eu" }], linkQueueMax: 2 });
  const eu = world.node({ path: "shop.eu", commands, requests: commands, concurrency: 1, queueMax: 2 });
  await shop.start();
  await eu.start();
  await world.until(() => shop.state === "SYNCHRONIZED", "the tree is ready");
  return { world, shop, eu, open, done };
}

const numbers = Array.from({ length: 30 }, (_, i) => i);

describe("more calls than there is room for", () => {
  it("are refused at once unless they say otherwise", async () => {
    const { world, shop, open } = await narrow();
    const outcomes = numbers.map((i) => shop.tryCommand("eu", "work", i));
    await world.run(1_000);
    open();
    const ended = await world.settle(Promise.all(outcomes));
    expect(ended.filter(({ status }) => status === "notStarted").length).toBeGreaterThan(20);
  });

  it("wait for room, in order, if they are told to", async () => {
    const { world, shop, open, done } = await narrow();
    const calls = numbers.map((i) => shop.command("eu", "work", i, { onOverload: "wait" }));
    await world.run(1_000);
    open();
    await world.settle(Promise.all(calls));
    expect(done).toEqual(numbers);
  });

  it("wait until their deadline at most", async () => {
    const { world, shop } = await narrow();
    const calls = numbers.map((i) => shop.tryCommand("eu", "work", i, { onOverload: "wait", timeoutMs: 2_000 }));
    const ended = await world.settle(Promise.all(calls));
    expect(world.nowMs).toBeLessThan(5_000);
    expect(ended.at(-1)).toMatchObject({
      status: "notStarted",
      error: { code: "DEADLINE_EXCEEDED", message: expect.stringContaining("already wait") },
    });
  });

  it("wait for the parent's, too", async () => {
    const world = new World();
    const { opened, open } = gate();
    const requests = { work: () => opened };
    const shop = world.node({ path: "shop", children: [{ id: "eu" }], requests, concurrency: 1, queueMax: 1 });
    const eu = world.node({ path: "shop.eu", linkQueueMax: 2 });
    await world.up(eu).catch(() => {});
    await shop.start();
    await world.until(() => eu.state === "SYNCHRONIZED", "the tree is ready");
    const calls = numbers.map((i) => eu.request("work", i, { onOverload: "wait" }));
    await world.run(1_000);
    open();
    expect(await world.settle(Promise.all(calls))).toHaveLength(numbers.length);
  });
});

describe("urgent calls", () => {
  it("run while everything else waits", async () => {
    const { world, shop, open } = await narrow();
    const calls = numbers.map((i) => shop.tryCommand("eu", "work", i));
    await world.run(1_000);
    const waits = await world.settle(shop.tryCommand("eu", "renew", null, { timeoutMs: 500 }));
    expect(waits.status).toBe("notStarted");
    const beforeMs = world.nowMs;
    expect(await world.settle(shop.command("eu", "renew", null, { urgent: true }))).toBe("renewed");
    expect(world.nowMs - beforeMs).toBeLessThan(100);
    open();
    await world.settle(Promise.all(calls));
  });

  it("are bounded, too", async () => {
    const { world, shop, open } = await narrow();
    const calls = Array.from({ length: 200 }, (_, i) => shop.tryCommand("eu", "work", i, { urgent: true }));
    await world.run(1_000);
    open();
    const ended = await world.settle(Promise.all(calls));
    expect(ended.filter(({ status }) => status === "notStarted").length).toBeGreaterThan(50);
    expect(ended.filter(({ status }) => status === "completed").length).toBeGreaterThanOrEqual(64);
  });

  it("that wait for a child keep their order", async () => {
    const world = new World();
    const done: string[] = [];
    const shop = world.node({ path: "shop", children: [{ id: "eu" }] });
    const eu = world.node({ path: "shop.eu", commands: { take: (input: string) => void done.push(input) } });
    await shop.start();
    const take = (input: string, urgent: boolean) => shop.command("eu", "take", input, { urgent, idempotent: true });
    const calls = [take("work", false), take("renew", true), take("renew again", true), take("give back", true)];
    await eu.start();
    await world.settle(Promise.all(calls));
    expect(done).toEqual(["renew", "renew again", "give back", "work"]);
  });

  it("that waited for a session go first in it, also to a child that is full", async () => {
    const { world, shop, eu, open } = await narrow();
    const calls = numbers.map((i) => shop.tryCommand("eu", "work", i));
    await world.run(500);
    const process = world.processOf(eu);
    process.passes = () => false;
    await world.run(10_000);
    const renewed = shop.command("eu", "renew", null, { urgent: true, idempotent: true, timeoutMs: 15_000 });
    process.passes = () => true;
    expect(await world.settle(renewed)).toBe("renewed");
    open();
    await world.settle(Promise.all(calls));
  });

  it("that came while their node stood still do not wait behind what runs then", async () => {
    const { world, shop, eu, open } = await narrow();
    await world.run(5_000);
    const process = world.processOf(eu);
    process.stop();
    const calls = [1, 2].map((i) => shop.tryCommand("eu", "work", i));
    await world.run(10);
    const renewed = shop.command("eu", "renew", null, { urgent: true, timeoutMs: 15_000 });
    await world.run(2_000);
    process.continue({ messagesFirst: true });
    expect(await world.settle(renewed)).toBe("renewed");
    open();
    await world.settle(Promise.all(calls));
  });
});

it("bad input names option, value and rule", async () => {
  const { world, shop } = await narrow();
  const options = { onOverload: "queue" as "wait" };
  expect(await world.failure(shop.command("eu", "work", 1, options))).toMatchObject({
    message: 'onOverload must be one of refuse, wait, got "queue"',
  });
});
