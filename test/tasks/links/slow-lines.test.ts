/** How a backlog crosses the line between a site and head office, in virtual time. */
import { createNode, type Log, memoryLog } from "fractal-tree";
import { linkTasks, startApp } from "fractal-tree/app";
import { hosting, tasks } from "fractal-tree/services";
import { SimulatedWorld } from "fractal-tree/testing";
import { expect, it } from "vitest";
import { sample } from "../../support/sample.js";

/** 16 kbit/s. */
const SLOW_BYTES_PER_SECOND = 2_000;
const AT_SHIP = { needs: { site: "hq.ship" } };

async function startShip({ roundTripMs = 10, commitMs = 0, slots = 100 } = {}) {
  const world = new SimulatedWorld({ seed: 7, network: { minDelayMs: roundTripMs / 2, maxDelayMs: roundTripMs / 2 } });
  const log = memoryLog({ clock: world.clock });
  const open: Log["open"] = (name, reader) => {
    const opened = log.open(name, reader);
    const append = opened.append.bind(opened);
    const appendLate = (record: Uint8Array): void => void world.clock.setTimeout(() => append(record), commitMs);
    return Object.assign(opened, { append: appendLate });
  };
  const office = world.process("hq", (here) =>
    createNode({ path: "hq", ...here, logger: "silent", ...hosting({ ...log, open }) }),
  );
  const node = world.process("ship", (here) =>
    createNode({ path: "hq.ship", ...here, autonomous: true, logger: "silent" }),
  );
  const warnings: unknown[] = [];
  const warn = (fields: object): void => void warnings.push((fields as { readonly event?: string }).event);
  const logger = { debug: () => {}, info: () => {}, warn, error: warn };
  const starting = startApp({ name: "ship", storage: "memory", clock: world.clock, logger });
  await world.run(10_000);
  const app = await starting;
  linkTasks(app, node, { up: ["report"], down: ["fetch", "order", "watch"], slots });
  void tasks(office).work({ report: () => {} }, { slots: 100 });
  void app.tasks.work({ fetch: ({ input }) => "x".repeat(Number(input)), order: () => {} }, { slots: 100 });
  await world.run(20_000);
  const create = {
    inputs: (bytes: number) => app.tasks.create({ type: "report", input: "x".repeat(bytes) }),
    results: (bytes: number) => tasks(office).create({ type: "fetch", input: bytes, ...AT_SHIP }),
    orders: (bytes: number) => tasks(office).create({ type: "order", input: "x".repeat(bytes), ...AT_SHIP }),
  };
  /** Returns the milliseconds until all tasks have their results. */
  const cross = async (
    values: keyof typeof create,
    count: number,
    bytes: number,
    withinMs = 400_000,
  ): Promise<number> => {
    const startMs = world.clock.now();
    let ended = 0;
    const runOne = async (): Promise<void> => {
      const { result } = await create[values](bytes);
      await result;
      ended += 1;
    };
    for (let number = 0; number < count; number += 1) void runOne();
    await world.until(() => ended === count, { withinMs });
    expect(ended).toBe(count);
    return world.clock.now() - startMs;
  };
  const slowDown = () => world.network.throttle(["ship"], SLOW_BYTES_PER_SECOND);
  return { world, app, warnings, office, create, cross, slowDown };
}

it.each(
  sample(
    [
      { values: "inputs", count: 12, bytes: 8_000 },
      { values: "results", count: 12, bytes: 8_000 },
      { values: "results", count: 5, bytes: 60_000 },
      { values: "inputs", count: 5, bytes: 60_000 },
    ] as const,
    2,
  ),
)("sends $count $values of $bytes bytes up a slow line", async ({ values, count, bytes }) => {
  const { cross, slowDown } = await startShip();
  const line = slowDown();
  await cross(values, count, bytes);
  expect(line.sentBytes / (count * bytes)).toBeLessThan(2.5);
});

it("sends a backlog up a line that was fast before", async () => {
  const { cross, slowDown } = await startShip();
  await cross("inputs", 50, 8_000);
  slowDown();
  expect(await cross("inputs", 12, 8_000)).toBeLessThan(300_000);
});

it("brings a backlog down a slow line with few slots", async () => {
  const { cross, slowDown } = await startShip({ slots: 2 });
  slowDown();
  expect(await cross("orders", 12, 8_000)).toBeLessThan(120_000);
});

it.each(
  sample(
    [
      { count: 12, bytes: 8_000 },
      { count: 100, bytes: 1_000 },
      { count: 100, bytes: 8_000 },
    ],
    1,
  ),
)("brings $count inputs of $bytes bytes down a slow line, and warns once", async ({ count, bytes }) => {
  const { warnings, cross, slowDown } = await startShip();
  slowDown();
  await cross("orders", count, bytes, 1_000_000);
  expect(warnings.filter((event) => event === "tasks.linkSlow")).toHaveLength(1);
});

it.each(sample([40_000, 60_000], 1))(
  "warns that an input of %i bytes does not come down a slow line",
  async (bytes) => {
    const { world, warnings, create, slowDown } = await startShip();
    slowDown();
    void create.orders(bytes);
    await world.run(600_000);
    expect(warnings).toContain("tasks.linkSlow");
  },
);

it("fills all slots with copies that run for long, down a slow line", async () => {
  const { world, app, office, slowDown } = await startShip({ slots: 30 });
  let running = 0;
  const watch = (): Promise<void> => {
    running += 1;
    return new Promise(() => {});
  };
  void app.tasks.work({ watch }, { slots: 100 });
  slowDown();
  const task = { type: "watch", input: "x".repeat(8_000), ...AT_SHIP };
  for (let number = 0; number < 30; number += 1) void tasks(office).create(task);
  await world.run(800_000);
  expect(running).toBe(30);
});

it("takes tasks at full speed once a slow line is fast again", async () => {
  const { world, cross, slowDown } = await startShip({ roundTripMs: 600 });
  const beforeMs = await cross("orders", 300, 100);
  slowDown();
  await cross("orders", 30, 8_000, 1_000_000);
  world.network.throttle(["ship"], 1e9);
  expect(await cross("orders", 300, 100)).toBeLessThan(beforeMs + 10_000);
  await world.run(20_000);
  expect(await cross("orders", 300, 100)).toBeLessThan(1.1 * beforeMs);
});

it("takes a whole backlog at once after ordinary outages", async () => {
  const { world, warnings, create, cross } = await startShip({ roundTripMs: 1_200 });
  for (let outage = 0; outage < 2; outage += 1) {
    world.network.partition(["hq"], ["ship"]);
    for (let number = 0; number < 100; number += 1) void create.orders(4_000);
    await world.run(60_000);
    world.network.heal();
    await cross("orders", 1, 1);
  }
  expect(warnings).not.toContain("tasks.linkSlow");
});

it("returns to the usual lease after a longer one", async () => {
  const { world, office, create, cross, slowDown } = await startShip();
  slowDown();
  await cross("inputs", 1, 60_000);
  world.network.partition(["hq"], ["ship"]);
  await world.run(310_000);
  world.network.heal();
  await cross("orders", 1, 1);
  world.network.partition(["hq"], ["ship"]);
  await world.run(60_000);
  const task = create.orders(1).then(({ id }) => tasks(office).get(id));
  await world.run(1_000);
  expect((await task)?.state).toBe("waiting");
});

// `unpacedMs` is the time without an upload window.
it.each([
  { roundTripMs: 200, commitMs: 0, count: 500, bytes: 300, unpacedMs: 2_000 },
  { roundTripMs: 1_200, commitMs: 0, count: 100, bytes: 8_000, unpacedMs: 25_200 },
  { roundTripMs: 10, commitMs: 800, count: 100, bytes: 8_000, unpacedMs: 18_420 },
])("costs a fast line one request, with a round trip of $roundTripMs ms and commits of $commitMs ms", async (given) => {
  const { roundTripMs, commitMs, count, bytes, unpacedMs } = given;
  const { cross } = await startShip(given);
  expect(await cross("inputs", count, bytes)).toBeLessThanOrEqual(unpacedMs + roundTripMs + commitMs);
});
