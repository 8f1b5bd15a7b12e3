import { describe, expect, test } from "vitest";
import { sleep } from "../../../../src/base/async/sleep.js";
import { createNode, memoryTransport, type Node, pool } from "../../../../src/index.js";
import { readGauges } from "../../../../src/operations/telemetry/gauges.js";
import { SimulatedClock } from "../../../../src/testing/index.js";
import { recorder } from "../../../app/shop.js";
import { World } from "../kit.js";
import { connectionPool, serve, serveAll, type Tools } from "./service.js";

/** Ten connections serve 100 calls in a timeout. */
const SHARED = { connections: 10, rate: () => 200, handler: ({ query }: Tools) => query(() => 0.1) };

function overloadsIn(warnings: ReturnType<typeof recorder>["warnings"]): string[] {
  return warnings.filter(({ event }) => event === "node.overloaded").map(({ message }) => message);
}

async function limitOf(node: Node): Promise<unknown> {
  return (await readGauges(node)).find(([metric]) => metric === "handlers.limit")?.[1];
}

test("the gauge shows the limit, until the overload is over", async () => {
  const { node, run, warnings } = await serve({ ...SHARED, length: 12 });
  await run(11);
  expect(await limitOf(node)).toBeLessThan(60);
  await run(10);
  expect(await limitOf(node)).toBe(256);
  expect(overloadsIn(warnings)).toEqual([expect.stringContaining("set its concurrency")]);
});

test("calls with long timeouts keep no limit beyond the overload", async () => {
  const { node, run } = await serve({ ...SHARED, length: 12 });
  await run(11.9);
  for (let n = 0; n < 100; n++) void node.call("api", "serve", n, { timeoutMs: 3_600_000 });
  await run(10);
  expect(await limitOf(node)).toBe(256);
});

test("a limit follows connections that get three times as slow", async () => {
  const handler = ({ query }: Tools) => query((at) => (at < 10 ? 0.1 : 0.3));
  const { answers } = await serveAll({ ...SHARED, handler, length: 35, rate: () => 80 });
  expect(answers(25, 35)).toBeGreaterThan(0.8 * 333);
});

describe("a concurrency that the user has set", () => {
  test.for([200, 10_000])("of %i is exact, and the warning names a lower number", async (concurrency) => {
    const { node, warnings, answers } = await serveAll({ ...SHARED, length: 10 }, { concurrency });
    expect([answers(5, 10), await limitOf(node)]).toEqual([0, concurrency]);
    const advised = Number(/lower its concurrency to about (\d+)/.exec(overloadsIn(warnings)[0] ?? "")?.[1]);
    const advisedRun = await serveAll({ ...SHARED, length: 10 }, { concurrency: advised });
    expect(advisedRun.answers(5, 10)).toBeGreaterThan(0.9 * 500);
  });

  test("is not to be raised or lowered for handlers that are late at any load", async () => {
    const workload = { length: 10, rate: () => 3, handler: ({ wait }: Tools) => wait(1.2) };
    const { warnings } = await serveAll(workload, { concurrency: 2 });
    expect(overloadsIn(warnings)).toEqual([expect.stringContaining("a longer timeoutMs")]);
  });

  test("is to be raised while the handlers are in time", async () => {
    const { warnings } = await serveAll({ ...SHARED, length: 5 }, { concurrency: 5 });
    expect(overloadsIn(warnings)).toEqual([expect.stringContaining("raise its concurrency")]);
  });
});

test("a handler counts as late although a blocked event loop has kept the timeout from firing", async () => {
  const clock = new SimulatedClock();
  const now = clock.now.bind(clock);
  let blockedMs = 0;
  const methods = ["setTimeout", "clearTimeout", "defer", "wallNow"] as const;
  const bound = methods.map((name) => [name, clock[name].bind(clock)]);
  const blockable = { ...Object.fromEntries(bound), now: () => now() + blockedMs };
  const commands = { render: (n: number) => sleep(clock, 1 + n).then(() => (blockedMs += 20)) };
  const node = createNode({ path: "pdf", transport: memoryTransport(), clock: blockable, commands, logger: "silent" });
  void node.start();
  await clock.advance(1_000);
  for (let n = 0; n < 256; n++) node.call("pdf", "render", n, { timeoutMs: 1_000 }).catch(() => {});
  await clock.advance(260);
  expect(await limitOf(node)).toBeLessThan(256);
});

test("the members of a pool find their limits, and none is ejected", async () => {
  const world = new World();
  const { logger, warnings } = recorder();
  const shop = world.node({ path: "shop", logger, children: [pool("search")] });
  const members = ["a", "b"].map((id) => {
    const query = connectionPool(world.clock, 5);
    return world.node({ path: `shop.search.${id}`, logger, commands: { find: () => query(() => 100) } });
  });
  await world.up(shop, ...members);
  let answered = 0;
  for (let n = 0; n < 25 * 200; n++) {
    const count = () => (answered += Number(n >= 15 * 200));
    const call = () => shop.call("shop.search", "find", null, { timeoutMs: 1_000 }).then(count, () => {});
    world.clock.setTimeout(() => void call(), 5 * n);
  }
  await world.run(27_000);
  expect(answered).toBeGreaterThan(0.9 * 1_000);
  expect(new Set(warnings.map(({ event }) => event))).toEqual(new Set(["node.overloaded", "command.undelivered"]));
});
