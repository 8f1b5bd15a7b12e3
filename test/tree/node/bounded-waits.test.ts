/** Every method of a node that can wait takes `{ timeoutMs, signal }`. */
import { expect, test } from "vitest";
import { createNode, type Node, type StartContext, type WaitOptions } from "../../../src/index.js";
import { gate, World } from "./kit.js";

const never = (): Promise<never> => new Promise(() => {});

type Wait = (options: WaitOptions) => Promise<unknown>;

async function root(world: World): Promise<Node> {
  const shop = world.node({ path: "shop", commands: { hang: never } });
  await world.up(shop);
  return shop;
}

function child({ path, transport, clock }: StartContext): Node {
  return createNode({ path, transport, clock, commands: { hang: never } });
}

/** Each prepares a method that would wait for seconds at least. */
const STUCK: Readonly<Record<string, (world: World) => Promise<Wait>>> = {
  async start(world) {
    const shop = world.node({ path: "shop" });
    shop.onStart("database", never);
    return (options) => shop.start(options);
  },
  async drain(world) {
    const shop = await root(world);
    shop.call("shop", "hang").catch(() => {});
    await world.run(1);
    return (options) => shop.drain(options);
  },
  async startChild(world) {
    const shop = await root(world);
    return (options) => shop.startChild({ id: "a", start: never }, options);
  },
  async terminateChild(world) {
    const shop = await root(world);
    await world.settle(shop.startChild({ id: "a", start: child }));
    void shop.tryCommand("a", "hang");
    await world.run(1);
    return (options) => shop.terminateChild("a", options);
  },
  async restartChild(world) {
    const shop = await root(world);
    await world.settle(shop.startChild({ id: "a", start: (each) => (each.generation === 1 ? child(each) : never()) }));
    await world.settle(shop.terminateChild("a"));
    return (options) => shop.restartChild("a", options);
  },
  async describe(world) {
    const [shop, a] = [world.node({ path: "shop" }), world.node({ path: "shop.a" })];
    await world.up(shop, a);
    world.processOf(a).stop();
    return (options) => shop.describe("a", options);
  },
};

test.for(Object.entries(STUCK))("%s ends at its timeout", async ([, prepare]) => {
  const world = new World();
  const wait = await prepare(world);
  expect(await world.failure(wait({ timeoutMs: 50 }), 500)).toHaveProperty(
    "code",
    expect.stringMatching(/TIME|DEADLINE/),
  );
});

test.for(Object.entries(STUCK))("%s ends when its signal aborts", async ([, prepare]) => {
  const world = new World();
  const wait = await prepare(world);
  const [controller, reason] = [new AbortController(), new Error("no longer needed")];
  world.clock.setTimeout(() => controller.abort(reason), 50);
  expect(await world.failure(wait({ signal: controller.signal }), 500)).toBe(reason);
});

test("aborting the wait for stop leaves the stop running", async () => {
  const world = new World();
  const shop = await root(world);
  const closed = gate();
  shop.onStop("database", () => closed.opened);
  const reason = new Error("no longer needed");
  expect(await world.failure(shop.stop({ signal: AbortSignal.abort(reason) }), 1)).toBe(reason);
  closed.open();
  expect(await world.settle(shop.ended)).toBe("stopped");
});
