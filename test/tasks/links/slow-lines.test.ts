/** How a backlog crosses the line from a site to head office, in virtual time. */
import { createNode, type Log, memoryLog } from "fractal-tree";
import { linkTasks, startApp } from "fractal-tree/app";
import { hosting, tasks } from "fractal-tree/services";
import { SimulatedWorld } from "fractal-tree/testing";
import { expect, it } from "vitest";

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
  const starting = startApp({ name: "ship", storage: "memory", clock: world.clock, logger: "silent" });
  await world.run(10_000);
  const app = await starting;
  linkTasks(app, node, { up: ["report"], down: ["fetch", "order"], slots });
  void tasks(office).work({ report: () => {} }, { slots: 100 });
  void app.tasks.work({ fetch: ({ input }) => "x".repeat(Number(input)), order: () => {} }, { slots: 100 });
  await world.run(20_000);
  const create = {
    inputs: (bytes: number) => app.tasks.create({ type: "report", input: "x".repeat(bytes) }),
    results: (bytes: number) => tasks(office).create({ type: "fetch", input: bytes, ...AT_SHIP }),
    orders: (bytes: number) => tasks(office).create({ type: "order", input: "x".repeat(bytes), ...AT_SHIP }),
  };
  /** Returns the milliseconds until all tasks have their results. */
  const cross = async (values: keyof typeof create, count: number, bytes: number): Promise<number> => {
    const startMs = world.clock.now();
    let ended = 0;
    const runOne = async (): Promise<void> => {
      const { result } = await create[values](bytes);
      await result;
      ended += 1;
    };
    for (let number = 0; number < count; number += 1) void runOne();
    await world.until(() => ended === count, { withinMs: 400_000 });
    expect(ended).toBe(count);
    return world.clock.now() - startMs;
  };
  const slowDown = () => world.network.throttle(["ship"], SLOW_BYTES_PER_SECOND);
  return { world, office, create, cross, slowDown };
}

it.each([
  { values: "inputs", count: 12, bytes: 8_000 },
  { values: "results", count: 12, bytes: 8_000 },
  { values: "inputs", count: 5, bytes: 60_000 },
  { values: "results", count: 5, bytes: 60_000 },
] as const)("sends $count $values of $bytes bytes up a slow line", async ({ values, count, bytes }) => {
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
