/** Large messages cross a slow link about once, and cost no session. */
import { describe, expect, test } from "vitest";
import { createNode, type Node, pool } from "../../../../src/index.js";
import { SimulatedWorld } from "../../../../src/testing/world/simulated-world.js";
import { sample, sized } from "../../../support/sample.js";
import { logbook, record, World } from "../kit.js";

const PATIENT = { timeoutMs: 600_000 };

/** Its period does not divide the size of a part, so parts in a wrong order would show. */
const text = (bytes: number): string => "".padEnd(bytes, "abcdefg");

/** Head office, a site behind a throttled link, and neighbours with fast links. */
async function fleet(kbits: number, { neighbours = 1, network = {}, seed = 1 } = {}) {
  const world = new SimulatedWorld({ seed, network: { minDelayMs: 20, maxDelayMs: 30, ...network } });
  const taken: string[] = [];
  const commands = { take: (input: string) => void taken.push(input), give: text };
  const add = (path: string, options = {}): Node =>
    world.process(path, (here) => createNode({ path, ...here, commands, requests: commands, ...options }));
  const hq = add("hq");
  const site = add("hq.site");
  for (let n = 0; n < neighbours; n++) add(`hq.near${n}`);
  await world.run(5_000);
  const traffic = world.network.throttle(["hq.site"], kbits * 125);
  const until = async (condition: () => boolean, withinMs = 600_000): Promise<void> =>
    expect(await world.until(condition, { withinMs })).toBe(true);
  const settle = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await until(() => isSettled);
    return promise;
  };
  return { world, hq, site, add, taken, traffic, until, settle };
}

type Fleet = Awaited<ReturnType<typeof fleet>>;

/** Each moves so many messages of this size, and returns what has arrived. */
const TRANSFERS: Record<string, (stage: Fleet, sizes: readonly number[]) => Promise<readonly unknown[]>> = {
  commands: ({ hq, settle, taken }, sizes) =>
    settle(Promise.all(sizes.map((size) => hq.command("site", "take", text(size), PATIENT)))).then(() => taken),
  results: ({ hq, settle }, sizes) =>
    settle(Promise.all(sizes.map((size) => hq.command("site", "give", size, PATIENT)))),
  requests: ({ site, settle, taken }, sizes) =>
    settle(Promise.all(sizes.map((size) => site.request("take", text(size), PATIENT)))).then(() => taken),
  replies: ({ site, settle }, sizes) => settle(Promise.all(sizes.map((size) => site.request("give", size, PATIENT)))),
  "fan-outs": async ({ hq, settle, taken }, sizes) => {
    await settle(Promise.all(sizes.map((size) => hq.fanOut("*", "take", text(size), PATIENT).outcomes)));
    return taken.slice(sizes.length);
  },
  reports: async ({ hq, site, until }, sizes) => {
    const reports = record(hq, "child.reported");
    for (const size of sizes) site.report(text(size));
    await until(() => reports.length === sizes.length);
    return reports.map(({ data }) => data);
  },
};

const LOADS = [
  [1, 900_000, 256],
  [1, 230_000, 32],
  [60, 9_000, 128],
  [200, 2_000, 256],
  [300, 900, 128],
] as const;

describe.each(Object.entries(TRANSFERS))("%s", (name, transfer) => {
  // In the sample, each transfer has one load, and each load has a transfer.
  const turn = Object.keys(TRANSFERS).indexOf(name) % LOADS.length;

  test.each(sized({ sample: LOADS.slice(turn, turn + 1), whole: [...LOADS] }))(
    "cross once: %i of %i bytes at %i kbit/s",
    async (count, size, kbits) => {
      const stage = await fleet(kbits);
      const changes = record(stage.hq, "child.changed");
      const startMs = stage.world.clock.now();
      const arrived = await transfer(
        stage,
        Array.from({ length: count }, () => size),
      );
      const { sentBytes, receivedBytes } = stage.traffic;
      expect(arrived.filter((each) => each === text(size))).toHaveLength(count);
      expect(Math.max(sentBytes, receivedBytes) / (count * size)).toBeLessThan(1.2);
      expect(stage.world.clock.now() - startMs).toBeLessThan((1.25 * 8 * count * size) / kbits);
      expect(changes.filter(({ state }) => state === "dead" || state === "opening")).toEqual([]);
    },
  );

  test.each(sample([1, 2, 3], 1))(
    "arrive intact although frames are lost, doubled and reordered (seed %i)",
    async (seed) => {
      const stage = await fleet(1_000, { seed, network: { drop: 0.15, duplicate: 0.1, reorder: true } });
      const arrived = await transfer(stage, [100_000, 100_000, 100_000]);
      expect(arrived.filter((each) => each === text(100_000))).toHaveLength(3);
      expect(stage.traffic.sentBytes + stage.traffic.receivedBytes).toBeLessThan(2 * 300_000);
    },
  );
});

describe.each([
  ["broadcast", 2],
  ["sent to one child", 0],
])("a document that is %s", (_, neighbours) => {
  test.each([
    [230_000, 256],
    [900_000, 256],
    [230_000, 32],
  ])("crosses once, with a call behind it: %i bytes at %i kbit/s", async (size, kbits) => {
    const { world, hq, site, traffic, settle } = await fleet(kbits, { neighbours });
    hq.synchronize(text(size));
    await world.run(100);
    await settle(hq.command("site", "take", text(1_000), PATIENT));
    expect(site.synced?.document === text(size)).toBe(true);
    expect((traffic.sentBytes + traffic.receivedBytes) / size).toBeLessThan(1.2);
  });

  test("does not delay the verdict on a silent peer, and arrives in the next session", async () => {
    const { world, hq, site, until } = await fleet(256, { neighbours });
    hq.synchronize(text(900_000));
    await world.run(3_000);
    world.network.partition(["hq"], ["hq.site"]);
    await world.run(10_600);
    expect(hq.child("site")?.link).toBe("dead");
    expect(site.health.why).toContain("is gone");
    world.network.heal();
    await until(() => site.synced !== null, 60_000);
    expect(site.synced?.document === text(900_000)).toBe(true);
  });

  test("goes on after a short outage where it had stopped", async () => {
    const { world, hq, site, traffic, until } = await fleet(256, { neighbours });
    hq.synchronize(text(900_000));
    await world.run(10_000);
    world.host("hq.site").disconnect();
    await world.run(2_000);
    world.host("hq.site").reconnect();
    await until(() => site.synced !== null, 30_000);
    expect(traffic.receivedBytes / 900_000).toBeLessThan(1.3);
  });
});

test("a slow child does not delay a broadcast to the others", async () => {
  const { world, hq } = await fleet(32);
  hq.synchronize(text(900_000));
  await world.run(50);
  expect(world.node("hq.near0").synced?.version).toBe(1);
});

test.each([
  ["a small broadcast to a silent child", 10, false],
  ["a large broadcast to a child that answers pings", 5_000, true],
])("repeats of %s begin after 200 ms, and back off", async (_, size, isHeard) => {
  const world = new World();
  const [hq, a, b] = [world.node({ path: "hq" }), world.node({ path: "hq.a" }), world.node({ path: "hq.b" })];
  await world.up(hq, a, b);
  await world.run(1_000);
  world.processOf(hq).passes = ({ kinds }) => !kinds.includes("sync.full");
  world.processOf(a).passes = () => isHeard;
  const sinceMs = world.nowMs;
  hq.synchronize(text(size));
  await world.run(6_000);
  const repeats = world.sent("sync.full", { sinceMs, subject: "down.hq.a" }).map(({ atMs }) => atMs - sinceMs);
  expect(repeats[0]).toBeLessThan(210);
  expect(repeats).toHaveLength(5);
});

test("children that join behind one link each get the document once", async () => {
  const { world, hq, add, until } = await fleet(Infinity);
  hq.synchronize(text(230_000));
  await world.run(1_000);
  const names = ["hq.a", "hq.b", "hq.c", "hq.d", "hq.e"];
  const traffic = world.network.throttle(names, 32_000);
  const nodes = names.map((name) => add(name));
  await until(() => nodes.every(({ synced }) => synced !== null));
  expect(traffic.receivedBytes / (names.length * 230_000)).toBeLessThan(1.2);
});

test("a document arrives over a link that was fast a moment ago", async () => {
  const { world, hq, site, until } = await fleet(Infinity, {
    neighbours: 0,
    network: { minDelayMs: 1, maxDelayMs: 2 },
  });
  hq.synchronize(text(1_000_000));
  await world.run(1_000);
  const traffic = world.network.throttle(["hq.site"], 32_000);
  hq.synchronize(text(900_000));
  await until(() => site.synced?.version === 2);
  expect(traffic.receivedBytes / 900_000).toBeLessThan(2.5);
});

test("a direct route carries a large call and a large result once", async () => {
  const { world, add, site, traffic, settle } = await fleet(256);
  add("hq.eu", { children: [pool("orders", { direct: true })] });
  add("hq.eu.orders.a", { commands: { echo: (input: string) => input } });
  await world.run(3_000);
  for (let warmUps = 0; warmUps < 6; warmUps++) await settle(site.call("hq.eu.orders", "echo", ""));
  const relayed = world.network.throttle(["hq"], Infinity);
  expect((await settle(site.call("hq.eu.orders", "echo", text(500_000), PATIENT))) === text(500_000)).toBe(true);
  expect((traffic.sentBytes + traffic.receivedBytes) / 1_000_000).toBeLessThan(1.2);
  expect(relayed.receivedBytes).toBeLessThan(50_000);
});

test("a call whose time runs out on the link does not start", async () => {
  const { world, hq, taken } = await fleet(256);
  void hq.tryCommand("site", "take", text(500_000), { timeoutMs: 10_000 });
  await world.run(20_000);
  expect(taken).toHaveLength(0);
  hq.fanOut("*", "take", text(500_000), { timeoutMs: 10_000 });
  await world.run(20_000);
  expect(taken).toHaveLength(1);
});

test("a parent that stops still delivers a large reply", async () => {
  const { world, hq, site, settle } = await fleet(Infinity);
  const reply = site.request<string>("give", 900_000);
  await world.run(35);
  void hq.stop();
  expect((await settle(reply)).length).toBe(900_000);
});

test("a large report counts once against linkQueueMax, and appears once in the trace", async () => {
  const { world, add } = await fleet(256);
  const { lines, logger } = logbook();
  const node = add("hq.b", {
    linkQueueMax: 2,
    logger: { ...logger, level: "trace", trace: logger.debug.bind(logger) },
  });
  await world.run(1_000);
  node.report(text(100_000));
  node.report(text(100_000));
  expect(() => node.report("third")).toThrow(/./);
  await world.run(1_000);
  expect(lines.filter(({ kind }) => kind === "status.data")).toHaveLength(2);
});
