/** A head office, a site and a cut, as a user tests them. */
import { expect, it } from "vitest";
import { linkTasks, operation, startApp, task } from "../../src/app.js";
import { createNode, memoryLog, memoryTransport } from "../../src/index.js";
import { hosting, tasks } from "../../src/services.js";
import { SimulatedWorld, testApp } from "../../src/testing/index.js";

const HOUR = 3_600_000;
const sale = task("sale", operation<number, string>());

async function linkedShop(seed: number) {
  const world = new SimulatedWorld({ seed });
  const office = world.process("hq", (here) => createNode({ path: "hq", ...here, ...hosting(memoryLog(here)) }));
  const node = world.process("s17", (here) => createNode({ path: "hq.s17", ...here, autonomous: true }));
  const booked: unknown[] = [];
  const starting = startApp({ name: "shop", storage: "memory", clock: world.clock, logger: "silent" });
  await world.run(5_000);
  const app = await starting;
  linkTasks(app, node, { up: [sale] });
  void tasks(office).work(sale.handler(({ input, site }) => (booked.push([site, input, world.clock.now()]), "booked")));
  return { world, app, booked };
}

async function sellOffline(seed: number) {
  const { world, app, booked } = await linkedShop(seed);
  world.network.partition(["hq"], ["s17"]);
  const creating = app.tasks.create(sale, 250);
  await world.run(120_000);
  expect(booked).toEqual([]);
  world.network.heal();
  await world.run(60_000);
  expect(await (await creating).result).toBe("booked");
  return booked;
}

it("books a sale after a cut, at the same time for the same seed", async () => {
  const booked = await sellOffline(7);
  expect(booked).toEqual([["hq.s17", 250, expect.any(Number)]]);
  expect(await sellOffline(7)).toEqual(booked);
});

it("a link with types in one direction only polls nothing", async () => {
  const { world } = await linkedShop(1);
  await world.run(10_000);
  const traffic = world.network.throttle(["s17"], Infinity);
  await world.run(10_000);
  expect(traffic.sentBytes).toBeGreaterThan(0);
  expect(traffic.sentBytes).toBeLessThan(3_000);
});

it("links a testApp to a head office in real time", async () => {
  const transport = memoryTransport();
  await using office = createNode({ path: "hq", transport, logger: "silent", ...hosting(memoryLog()) });
  await using site = createNode({ path: "hq.s17", transport, logger: "silent", autonomous: true });
  await Promise.all([office.start(), site.start()]);
  await tasks(office).work(sale.handler(() => "booked"));
  await using app = await testApp({ name: "shop" });
  linkTasks(app, site, { up: [sale] });
  const { result } = await app.tasks.create(sale, 250, { delayMs: HOUR });
  await app.pass(2 * HOUR);
  expect(await result).toBe("booked");
});
