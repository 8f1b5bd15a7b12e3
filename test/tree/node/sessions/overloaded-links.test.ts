/** Calls wait for a slow link at their sender, where they can expire. */
import { describe, expect, test } from "vitest";
import { createNode, type Node } from "../../../../src/index.js";
import { SimulatedWorld } from "../../../../src/testing/world/simulated-world.js";
import { record } from "../kit.js";

const BYTES_PER_SECOND = 32_000;

const text = (bytes: number): string => "x".repeat(bytes);

/** Head office and a site, which are `delayMs` apart. */
async function fleet({
  delayMs = 20,
  bytesPerSecond = BYTES_PER_SECOND,
  options = {},
  children = [] as { id: string }[],
} = {}) {
  const world = new SimulatedWorld({ seed: 1, network: { minDelayMs: delayMs, maxDelayMs: delayMs } });
  const lateMs: number[] = [];
  const overloads: string[] = [];
  const ignore = (): void => {};
  const warn = ({ event, target }: { event?: string; target?: string }): void => {
    if (event === "node.overloaded") overloads.push(String(target));
  };
  const logger = { debug: ignore, info: ignore, warn, error: ignore };
  const take = ({ dueMs }: { dueMs: number }): void => void lateMs.push(world.clock.now() - dueMs);
  const commands = { take, give: text };
  const add = (path: string, own = {}): Node =>
    world.process(path, (here) =>
      createNode({ path, ...here, logger, commands, requests: commands, ...options, ...own }),
    );
  const hq = add("hq", { children });
  const site = add("hq.site");
  await world.run(10_000);
  if (bytesPerSecond < Infinity) world.network.throttle(["hq.site"], bytesPerSecond);

  /** Resolves to the time of the answer, or to null if the call fails. */
  const call = (way: string, bytes: number, { timeoutMs = 10_000, urgent = false } = {}): Promise<number | null> => {
    const input = { text: text(bytes), dueMs: world.clock.now() + timeoutMs };
    const calling = { timeoutMs, urgent };
    const answer = way === "down" ? hq.command("site", "take", input, calling) : site.request("take", input, calling);
    return answer.then(
      () => world.clock.now(),
      () => null,
    );
  };
  const repeat = (perSecond: number, seconds: number, act: () => void): void => {
    for (let n = 0; n < perSecond * seconds; n++) world.clock.setTimeout(act, Math.round((1_000 * n) / perSecond));
  };
  return { world, hq, site, lateMs, overloads, call, repeat };
}

describe.each([
  ["down", "the link to hq.site"],
  ["up", "the link to the parent of hq.site"],
])("calls %s", (way, link) => {
  test("leave the link free soon after they have timed out", async () => {
    const { world, call } = await fleet();
    for (let n = 0; n < 300; n++) void call(way, 20_000, { timeoutMs: 30_000 });
    await world.run(30_000);
    const answer = call(way, 10, { timeoutMs: 5_000 });
    await world.run(5_000);
    expect(await answer).not.toBeNull();
  });

  test.each([900, 20_000])("of %i bytes keep succeeding at twice the link's rate", async (bytes) => {
    const { world, hq, call, repeat, lateMs, overloads } = await fleet();
    const changes = record(hq, "child.changed");
    const capacity = BYTES_PER_SECOND / (bytes + 80);
    const steadyFromMs = world.clock.now() + 30_000;
    const answers: Promise<number | null>[] = [];
    const renewals: Promise<number | null>[] = [];
    repeat(2 * capacity, 60, () => answers.push(call(way, bytes)));
    await world.run(30_000);
    repeat(1, 30, () => renewals.push(call(way, 10, { timeoutMs: 3_000, urgent: true })));
    await world.run(45_000);
    const steady = (await Promise.all(answers)).filter(
      (atMs) => atMs !== null && atMs > steadyFromMs && atMs <= steadyFromMs + 30_000,
    );
    expect(steady.length / (30 * capacity)).toBeGreaterThan(0.7);
    expect(Math.max(...lateMs)).toBeLessThan(3_000);
    expect(await Promise.all(renewals)).not.toContain(null);
    expect(changes).toEqual([]);
    expect(overloads).toContain(link);
  });

  test("are all answered if their burst fits its deadline, although more wait than linkQueueMax", async () => {
    const { world, call, overloads } = await fleet({ options: { linkQueueMax: 10 } });
    void call(way, 10);
    await world.run(1_000);
    const answers = Array.from({ length: 40 }, () => call(way, 20_000, { timeoutMs: 30_000 }));
    await world.run(30_000);
    expect(await Promise.all(answers)).not.toContain(null);
    expect(overloads).toEqual([]);
  });

  test.each([300, 800])("take one round trip over a link with a delay of %i ms and no other limit", async (delayMs) => {
    const { world, call, repeat } = await fleet({ delayMs, bytesPerSecond: Infinity });
    void call(way, 10);
    await world.run(3_000);
    const durations: Promise<number>[] = [];
    repeat(100, 10, () => {
      const startMs = world.clock.now();
      durations.push(call(way, 900).then((atMs) => (atMs ?? Infinity) - startMs));
    });
    await world.run(20_000);
    expect(Math.max(...(await Promise.all(durations)))).toBeLessThan(2 * delayMs + 10);
  });
});

test("replies that keep the link full do not keep calls off it", async () => {
  const { world, hq, call, repeat } = await fleet();
  let isFetching = true;
  const fetchAgain = (): void => {
    if (isFetching) hq.command("site", "give", 40_000).then(fetchAgain, fetchAgain);
  };
  for (let n = 0; n < 4; n++) fetchAgain();
  const answers: Promise<number | null>[] = [];
  repeat(10, 40, () => answers.push(call("up", 100, { timeoutMs: 15_000 })));
  await world.run(55_000);
  isFetching = false;
  expect(await Promise.all(answers)).not.toContain(null);
});

describe.each<[string, (hq: Node) => Promise<unknown>]>([
  ["shutdownTree", (hq) => hq.shutdownTree()],
  ["terminateChild", (hq) => hq.terminateChild("site")],
])("%s", (_, stop) => {
  async function stopAfter(count: number, bytes: number, laterPerSecond = 0) {
    const { world, hq, site, lateMs, call, repeat } = await fleet({ children: [{ id: "site" }] });
    const send = (): void => void call("down", bytes, { timeoutMs: 120_000 });
    for (let sent = 0; sent < count; sent++) {
      send();
      await world.run(15);
    }
    const [beganMs, takenBefore] = [world.clock.now(), lateMs.length];
    let tookMs = Infinity;
    site.onStop("clock", () => void (tookMs = world.clock.now() - beganMs));
    void stop(hq);
    repeat(laterPerSecond, 10, send);
    await world.run(60_000);
    return { takenBefore, taken: lateMs.length, tookMs };
  }

  test("lets calls cross first that fit into half of its time", async () => {
    const { takenBefore, taken } = await stopAfter(200, 900);
    expect(takenBefore).toBeLessThan(120);
    expect(taken).toBe(200);
  });

  test("does not wait for a backlog of half a minute", async () => {
    expect((await stopAfter(1_000, 1_500)).tookMs).toBeLessThan(2_000);
  });

  test("does not wait for calls that are made after it", async () => {
    const { tookMs } = await stopAfter(200, 900);
    expect((await stopAfter(200, 900, 33)).tookMs).toBeLessThan(tookMs + 500);
  });
});
