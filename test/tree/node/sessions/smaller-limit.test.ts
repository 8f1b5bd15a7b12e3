/**
 * A server is given a smaller limit while large messages are under way. They were repeated for ever, in vain, and what
 * followed waited for them; or the process ended, since nobody caught that they could not be published.
 */
import { describe, expect, test } from "vitest";
import type { Node, NodeOptions } from "../../../../src/index.js";
import { World } from "../kit.js";

const LARGE = "x".repeat(100_000);

/** From now on the node's transport carries less. */
function shrink(world: World, node: Node): void {
  Object.assign(world.processOf(node).transport, { maxPayloadBytes: 16_384 });
}

/** What the node publishes in this time is lost. */
async function mute(world: World, node: Node, ms: number): Promise<void> {
  const process = world.processOf(node);
  process.passes = () => false;
  await world.run(ms);
  process.passes = () => true;
}

async function family(world: World, options: Partial<NodeOptions> = {}) {
  let runs = 0;
  const length = (text: string): number => {
    runs++;
    return text.length;
  };
  const requests = { length };
  const shop = world.node({ path: "shop", children: [{ id: "a" }, { id: "b" }], requests, ...options });
  const commands = { length, large: () => LARGE };
  const [a, b] = [world.node({ path: "shop.a", commands }), world.node({ path: "shop.b", commands })];
  await world.up(shop, a, b);
  return { shop, a, b, runs: () => runs };
}

describe("a large command", () => {
  test("that was not sent yet has not started, and nothing else happens", async () => {
    const world = new World();
    const { shop, runs } = await family(world);
    const large = shop.tryCommand("a", "length", LARGE);
    const small = shop.tryCommand("a", "length", "abc");
    shrink(world, shop);
    expect(await world.settle(large, 1_000)).toMatchObject({
      status: "notStarted",
      error: { code: "TOO_LARGE_FOR_HOP", message: expect.stringContaining("larger than what the transport carries") },
    });
    expect(await world.settle(small, 1_000)).toMatchObject({ status: "completed", value: 3 });
    expect([shop.state, runs()]).toEqual(["SYNCHRONIZED", 1]);
  });

  test("that was lost on the way has not started", async () => {
    const world = new World();
    const { shop, runs } = await family(world);
    const large = shop.tryCommand("a", "length", LARGE);
    await mute(world, shop, 50);
    shrink(world, shop);
    expect(await world.settle(large, 2_000)).toMatchObject({ status: "notStarted" });
    expect(runs()).toBe(0);
  });

  test("that has arrived, of which the parent does not know, completes", async () => {
    const world = new World();
    const { shop, a, runs } = await family(world);
    const large = shop.tryCommand("a", "length", LARGE);
    const silence = mute(world, a, 600);
    await world.run(100);
    shrink(world, shop);
    await silence;
    expect(await world.settle(large, 5_000)).toMatchObject({ status: "completed", value: LARGE.length });
    expect(runs()).toBe(1);
  });

  test("to all has not started where it was lost", async () => {
    const world = new World();
    const { shop, runs } = await family(world);
    const silence = mute(world, shop, 50);
    const { outcomes } = shop.fanOut("*", "length", LARGE, { timeoutMs: 5_000 });
    await silence;
    shrink(world, shop);
    expect((await world.settle(outcomes, 3_000)).map(({ status }) => status)).toEqual(["notStarted", "notStarted"]);
    expect(await world.settle(shop.command("a", "length", "abc"), 1_000)).toBe(3);
    expect(runs()).toBe(1);
  });
});

test("a large request has not started", async () => {
  const world = new World();
  const { a } = await family(world);
  const large = a.request("length", LARGE);
  shrink(world, a);
  expect(await world.failure(large, 1_000)).toMatchObject({ status: "notStarted", code: "TOO_LARGE_FOR_HOP" });
  expect(await world.settle(a.request("length", "abc"), 1_000)).toBe(3);
});

test("a large result is told as one that cannot be sent", async () => {
  const world = new World();
  const { shop, a } = await family(world);
  const large = shop.tryCommand("a", "large");
  await mute(world, a, 50);
  shrink(world, a);
  const outcome = await world.settle(large, 2_000);
  expect(outcome).toMatchObject({ status: "failed", error: { code: "RESULT_NOT_SENDABLE" } });
  expect(await world.settle(shop.command("a", "length", "abc"), 1_000)).toBe(3);
});

test("after a large document the next one arrives", async () => {
  const world = new World();
  const { shop, a } = await family(world);
  shop.synchronize(LARGE);
  shrink(world, shop);
  await world.run(1_000);
  expect([a.synced, a.state]).toEqual([null, "SYNCHRONIZED"]);
  shop.synchronize("small");
  await world.run(1_000);
  expect(a.synced).toMatchObject({ version: 2, document: "small" });
});

test("a transport that throws whatever it likes loses messages, and no process", async () => {
  const world = new World();
  const { shop, a } = await family(world, { logger: { debug() {}, info() {}, warn() {}, error() {} } });
  const { transport } = world.processOf(shop);
  const publish = transport.publish.bind(transport);
  transport.publish = () => {
    throw new Error("a proxy's bug");
  };
  const answer = shop.command("a", "length", "abc");
  await world.run(500);
  transport.publish = publish;
  expect(await world.settle(answer, 2_000)).toBe(3);
  expect([shop.state, a.state]).toEqual(["SYNCHRONIZED", "SYNCHRONIZED"]);
});
