import { describe, expect, test } from "vitest";
import { createNode, type Node, nodeOperations, pool } from "../../../../src/index.js";
import { readGauges } from "../../../../src/operations/telemetry/gauges.js";
import { seededRandom, SimulatedWorld } from "../../../../src/testing/index.js";
import { offer, work } from "../../../simulation/peaks/load.js";
import { playPeak } from "../../../simulation/peaks/peak-run.js";
import { type Shape, SHAPES, SLOTS, startService } from "../../../simulation/peaks/service.js";
import { IS_WHOLE, sample } from "../../../support/sample.js";
import { Fleet } from "../fleet-kit.js";

const POOLS = SHAPES.filter((shape) => shape !== "node");

/** The sample runs such a test on a node, and on one kind of pool. The pools take turns. */
function hasTurn(shape: Shape, turn: number): boolean {
  return IS_WHOLE || shape === "node" || shape === POOLS[turn % POOLS.length];
}

interface Setup {
  readonly queueMax?: number;
  readonly concurrency?: number;
  readonly obeysAbort?: boolean;
  /** How long a member takes for a call that asks for `ms`. */
  readonly takes?: (id: string, ms: number) => number;
}

/** A service whose operations take as long as their callers ask. */
async function serviceOf(shape: Shape, { obeysAbort, takes = (_, ms) => ms, ...limits }: Setup = {}) {
  const world = new SimulatedWorld({ seed: 1 });
  const { clock } = world;
  const started: number[] = [];
  const service = await startService(world, shape, (id) => {
    const find = ([number, ms]: [number, number], { signal }: { readonly signal: AbortSignal }): Promise<void> => {
      started.push(number);
      return work(clock, takes(id, ms), obeysAbort === true ? signal : undefined);
    };
    return { ...limits, commands: { find, count: find } };
  });
  let calls = 0;
  const call = (ms: number, timeoutMs: number, name = "find"): Promise<unknown> =>
    service.caller.call(service.path, name, [calls++, ms], { timeoutMs, idempotent: true });
  const spared = (): unknown[] => service.logged.filter(({ event }) => event === "pool.spared").map(({ id }) => id);
  return { ...service, world, clock, started, call, spared };
}

/** The answers in time as a share of the capacity, for handlers of one second on average. */
async function goodput(shape: Shape, load: number, durationMs: () => number, setup?: Setup): Promise<number> {
  const { world, clock, call } = await serviceOf(shape, setup);
  const tally = offer(clock, load * SLOTS, [0, 45_000], () => call(durationMs(), 5_000));
  await world.run(15_000);
  const before = tally.answered;
  await world.run(30_000);
  return (tally.answered - before) / (30 * SLOTS);
}

describe.each(SHAPES)("an overloaded %s", (shape) => {
  test.each(shape === "node" ? [2, 5] : sample([2, 5], 1))(
    "answers 90 percent of what it can at %i times its capacity",
    async (load) => {
      const random = seededRandom(1);
      expect(await goodput(shape, load, () => 900 + 200 * random())).toBeGreaterThanOrEqual(0.9);
    },
  );

  test.runIf(hasTurn(shape, 0))(
    "answers 70 percent of what it can with exponentially distributed durations",
    async () => {
      const random = seededRandom(1);
      expect(await goodput(shape, 2, () => -1_000 * Math.log(1 - random()))).toBeGreaterThanOrEqual(0.7);
    },
  );

  test.runIf(hasTurn(shape, 1)).each([5, "stall"] as const)(
    "answers all calls three deadlines after a peak (%s)",
    async (load) => {
      const report = await playPeak(1, { shape, load, timeoutMs: 2_000, obeysAbort: false });
      expect(report.broken).toEqual([]);
    },
  );

  test.runIf(hasTurn(shape, 2))("adapts when handlers that obey their signal become slower", async () => {
    let calls = 0;
    const durationMs = (): number => (calls++ < 50 ? 100 : 1_000);
    expect(await goodput(shape, 2, durationMs, { obeysAbort: true })).toBeGreaterThanOrEqual(0.9);
  });

  test.runIf(hasTurn(shape, 3))("loses nothing of a later burst that just fits its deadlines", async () => {
    const { world, clock, call } = await serviceOf(shape);
    offer(clock, 2 * SLOTS, [0, 8_000], () => call(1_000, 3_000));
    const burst = offer(clock, 5_000 * SLOTS, [12_000, 12_001], () => call(200, 1_400));
    await world.run(15_000);
    expect(burst).toMatchObject({ answered: burst.offered, errors: [] });
  });

  test.runIf(hasTurn(shape, 5))("keeps answering a quick operation beside the slow one", async () => {
    const { world, clock, call } = await serviceOf(shape);
    const random = seededRandom(1);
    offer(clock, 2 * SLOTS, [0, 25_000], () => call(800 + 400 * random(), 4_000));
    const quick = offer(clock, 5, [15_000, 20_000], () => call(5, 4_000, "count"));
    await world.run(25_000);
    expect(quick.answered).toBe(quick.offered);
  });
});

describe("a node's queue", () => {
  test("keeps answering if most calls wait for credit", async () => {
    const random = seededRandom(1);
    expect(await goodput("node", 5, () => 900 + 200 * random(), { queueMax: 4 })).toBeGreaterThanOrEqual(0.75);
  });

  test("starts calls in their order, and a skipped call is not resent", async () => {
    const { world, clock, call, started } = await serviceOf("node", { concurrency: 1 });
    const { errors } = offer(clock, 20, [0, 10_000], () => call(100, 2_000));
    await world.run(13_000);
    expect(started).toEqual([...new Set(started)].toSorted((one, other) => one - other));
    expect(errors.at(-1)).toMatchObject({ status: "notStarted", code: "DEADLINE_EXCEEDED" });
    expect(String(errors.at(-1))).toMatch(/ms: the node is overloaded/);
  });

  test("leaves no slot idle, even if no call can finish", async () => {
    const { world, clock, call, started } = await serviceOf("node", { concurrency: 1 });
    offer(clock, 5, [0, 20_000], () => call(1_000, 800));
    await world.run(19_900);
    expect(started).toHaveLength(20);
  });

  test("skips nothing because of one slow call", async () => {
    const { world, clock, call } = await serviceOf("node", { concurrency: 1 });
    const durationsMs = [50, 3_000, 10];
    const first = offer(clock, 100, [0, 30], () => call(durationsMs.shift() ?? 0, 2_000));
    const later = offer(clock, 10, [1_500, 3_000], () => call(10, 2_000));
    await world.run(5_000);
    expect([first.errors.length, later.answered]).toEqual([2, later.offered]);
  });

  test("skips nothing of bursts that fit their deadlines because a few calls hang", async () => {
    const { world, call } = await serviceOf("node", { concurrency: 8, obeysAbort: true });
    const durationsMs = Array.from({ length: 80 }, (_, at) => (at === 60 || at === 61 ? 60_000 : 40));
    const lostMs: number[] = [];
    for (let burst = 0; burst < 5; burst++) {
      for (const ms of durationsMs) call(ms, 2_200).catch(() => lostMs.push(ms));
      await world.run(1_000);
    }
    await world.run(3_000);
    expect(lostMs).toEqual(Array.from({ length: 10 }, () => 60_000));
  });

  test("warns once a minute with the operation's name, and lists the overload while it lasts", async () => {
    const { world, clock, call, caller, path, logged } = await serviceOf("node", { concurrency: 1 });
    offer(clock, 2, [0, 100_000], () => call(1_000, 4_000));
    await world.run(100_000);
    const during = caller.call(path, nodeOperations.detail, undefined);
    await world.run(70_000);
    const after = caller.call(path, nodeOperations.detail, undefined);
    await world.run(1_000);
    const warning = { event: "node.overloaded", path, target: path, name: "find" };
    expect(logged.filter(({ event }) => event === warning.event)).toMatchObject([warning, warning]);
    expect(logged.filter(({ event }) => event === "command.undelivered")).toHaveLength(2);
    expect((await during).overload).toMatchObject({ target: path, name: "find" });
    expect((await after).overload).toBeUndefined();
  });

  test("logs a flood of rejections that a handler passes on once", async () => {
    const world = new SimulatedWorld({ seed: 1 });
    const commands = { hang: () => work(world.clock, Infinity) };
    const requests = { find: (): Promise<unknown> => shop.call("shop", "hang") };
    const events: unknown[] = [];
    const keep = (fields: { event?: string }): void => void events.push(fields.event);
    const logger = { debug() {}, info() {}, warn: keep, error: keep };
    const options = { path: "shop", commands, requests, logger, concurrency: 4, queueMax: 1 };
    const shop = world.process("shop", (here) => createNode({ ...here, ...options }));
    const web = world.process("web", (here) => createNode({ ...here, path: "shop.web" }));
    await world.run(2_000);
    offer(world.clock, 100, [0, 50], () => shop.call("shop", "hang"));
    const { errors } = offer(world.clock, 20, [100, 2_100], () => web.request("find"));
    await world.run(3_000);
    expect(errors).toHaveLength(40);
    expect(events).toEqual(["command.undelivered", "handler.failed", "node.overloaded"]);
  });
});

describe.each(POOLS)("a %s", (shape) => {
  test.each([Infinity, 3_000])("still ejects a member that takes %d ms while its peers are well", async (slowMs) => {
    const takes = (id: string, ms: number): number => (id === "b" ? slowMs : ms);
    const { world, clock, call, spared } = await serviceOf(shape, { takes, obeysAbort: true });
    offer(clock, 16, [0, 12_000], () => call(200, 1_000));
    await world.run(12_000);
    expect(spared()).toEqual(["b"]);
  });

  test("takes an ejected member back when the others cannot keep up", async () => {
    let isStalled = true;
    const takes = (id: string, ms: number): number => (isStalled && id < "c" ? Infinity : ms);
    const { world, clock, call, spared } = await serviceOf(shape, { takes, obeysAbort: true });
    offer(clock, 10, [0, 30_000], () => call(200, 1_000));
    expect(await world.until(() => spared().length === 2, { withinMs: 20_000 })).toBe(true);
    isStalled = false;
    offer(clock, 20, [0, 4_000], () => call(200, 1_000));
    const later = offer(clock, 20, [4_000, 7_000], () => call(200, 1_000));
    await world.run(8_000);
    expect(later.answered).toBe(later.offered);
  });
});

describe("a node whose own handlers are all busy", () => {
  async function busy(handlerMs: number) {
    const world = new SimulatedWorld({ seed: 1 });
    const { clock } = world;
    const commands = { export: () => work(clock, handlerMs) };
    const prices: number[] = [];
    const shop = world.process("shop", (here) => createNode({ path: "shop", ...here, linkQueueMax: 500 }));
    world.process("orders", (here) =>
      createNode({ path: "shop.orders", ...here, commands, concurrency: 1, queueMax: 2 }),
    );
    const price = (number: number): number => prices.push(number);
    world.process("prices", (here) => createNode({ path: "shop.orders.prices", ...here, commands: { price } }));
    await world.run(3_000);
    const exports = offer(clock, 1_000, [0, 520], () => shop.call("shop.orders", "export"));
    await world.run(600);
    expect(exports.errors[0]).toMatchObject({ code: "OVERLOADED" });
    let calls = 0;
    return { world, clock, shop, exports, prices, pass: () => shop.call("shop.orders.prices", "price", calls++) };
  }

  test("answers the library's calls", async () => {
    const { world, clock, shop } = await busy(Infinity);
    const described = offer(clock, 1_000, [0, 20], () => shop.call("shop.orders", "ft.describe"));
    await world.run(500);
    expect(described.answered).toBe(20);
  });

  test("passes calls on in their order, and bounds those that wait", async () => {
    const { world, pass, prices } = await busy(Infinity);
    const results = Promise.allSettled(Array.from({ length: 800 }, pass));
    await world.run(1_000);
    expect(prices).toEqual(Array.from({ length: 256 + 500 }, (_, number) => number));
    expect((await results).at(-1)).toMatchObject({ reason: { code: "OVERLOADED" } });
  });

  test("still gets its own calls during a stream of calls that pass through", async () => {
    const { world, clock, pass, exports } = await busy(200);
    offer(clock, 500, [0, 3_000], pass);
    await world.run(3_000);
    expect(exports.answered).toBeGreaterThanOrEqual(15);
  });

  test("is restarted by requireProgress if they hang, although it answers the library", async () => {
    const world = new SimulatedWorld({ seed: 1 });
    const { clock } = world;
    let starts = 0;
    const start = world.starter((here, context) => {
      starts++;
      return createNode({
        ...here,
        path: context.path,
        concurrency: 1,
        commands: { hang: () => work(clock, Infinity) },
      });
    });
    const children = [{ id: "pdf", start, requireProgress: { withinMs: 5_000 } }];
    const shop = world.process("shop", (here) => createNode({ path: "shop", ...here, children }));
    await world.run(3_000);
    offer(clock, 5, [0, 20_000], () => shop.call("shop.pdf", "hang", null, { timeoutMs: 1_000 }));
    offer(clock, 2, [0, 20_000], () => shop.call("shop.pdf", "ft.describe"));
    expect(await world.until(() => starts === 2, { withinMs: 19_000 })).toBe(true);
  });
});

test("the calls that wait in a pool count as queued at the pool's node", async () => {
  const fleet = new Fleet();
  const nodes = new Map<string, Node>();
  const telemetry = { attach: (node: Node) => void nodes.set(node.path, node) };
  const shop = fleet.node("shop", { telemetry, children: [pool("search", { callsPerMemberMax: 1 })] });
  fleet.node("shop.search.a", { commands: { find: () => new Promise(() => {}) } });
  await fleet.run();
  for (let calls = 0; calls < 4; calls++) void shop.tryCommand("search", "find");
  await fleet.run(100);
  expect(await readGauges(nodes.get("shop.search") as Node)).toContainEqual(["handlers.queued", 3]);
});
