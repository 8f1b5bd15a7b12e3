/** A session whose link has as many unacknowledged messages as it may. */
import { expect, test } from "vitest";
import { createNode, type Node } from "../../../../src/index.js";
import { SimulatedWorld } from "../../../../src/testing/world/simulated-world.js";
import { setUnackedMax } from "../../../../src/tree/session/unacked-max.js";

const UNACKED_MAX = 8;
const PATIENT = { timeoutMs: 600_000 };

/** A parent and a child in two processes. Their handlers `held` answer when `release` is called. */
async function pair({ network = {}, queueMax = 5_000, seed = 1 } = {}) {
  const world = new SimulatedWorld({ seed, network: { minDelayMs: 5, maxDelayMs: 10, ...network } });
  const started: number[] = [];
  let release = (): void => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  const echo = (number: number): number => {
    started.push(number);
    return number;
  };
  const handlers = { echo, held: (number: number) => released.then(() => echo(number)) };
  const options = { commands: handlers, requests: handlers, queueMax, concurrency: 5_000, outcomesMax: 10 };
  const add = (path: string): Node =>
    world.process(path, (here) => {
      setUnackedMax(here.transport, UNACKED_MAX);
      return createNode({ path, ...here, ...options });
    });
  const parent = add("shop");
  const child = add("shop.till");
  await world.run(5_000);
  const changes: unknown[] = [];
  parent.on("child.changed", (change) => changes.push(change));
  child.on("state.changed", (change) => changes.push(change));
  const settle = async <T>(promises: readonly Promise<T>[]): Promise<T[]> => {
    let isSettled = false;
    void Promise.allSettled(promises).then(() => (isSettled = true));
    expect(await world.until(() => isSettled, { withinMs: 600_000 })).toBe(true);
    return Promise.all(promises);
  };
  return { world, parent, child, started, changes, release, settle };
}

type Pair = Awaited<ReturnType<typeof pair>>;

const CALLERS: Record<string, (stage: Pair, name: string, number: number) => Promise<unknown>> = {
  commands: ({ parent }, name, number) => parent.command("till", name, number, PATIENT),
  requests: ({ child }, name, number) => child.request(name, number, PATIENT),
};
const WAYS = Object.entries(CALLERS);

const numbers = (count: number): number[] => Array.from({ length: count }, (_, number) => number);

test.for(WAYS)("a burst of %s is answered in one session", async ([, call]) => {
  const stage = await pair();
  const answers = await stage.settle(numbers(300).map((number) => call(stage, "echo", number)));
  expect(answers).toEqual(numbers(300));
  expect(stage.changes).toEqual([]);
});

test.for(WAYS)("%s that end at once run once each, on a link that loses frames", async ([, call]) => {
  const stage = await pair();
  const calls = numbers(300).map((number) => call(stage, "held", number));
  await stage.world.run(10_000);
  stage.world.network.setFaults({ minDelayMs: 5, maxDelayMs: 10, drop: 0.05 });
  stage.release();
  expect(await stage.settle(calls)).toEqual(numbers(300));
  expect(stage.started).toEqual(numbers(300));
  expect(stage.changes).toEqual([]);
});

test.for(WAYS)("further %s wait at the caller while answers wait for the link, and then go on", async ([, call]) => {
  const stage = await pair({ queueMax: 20 });
  const held = numbers(500).map((number) => call(stage, "held", number));
  await stage.world.run(20_000);
  stage.release();
  let answered = 0;
  for (const each of held) void each.then(() => answered++);
  const further = numbers(200).map((number) => call(stage, "echo", number));
  await stage.world.until(() => answered >= 400, { withinMs: 60_000 });
  expect(stage.started.length).toBeLessThanOrEqual(500 + 20);
  expect(await stage.settle(further)).toEqual(numbers(200));
  expect(stage.changes).toEqual([]);
});

test("calls that are all cancelled at once end no session", async () => {
  const { world, parent, changes, settle } = await pair();
  const controller = new AbortController();
  const options = { ...PATIENT, signal: controller.signal };
  const calls = numbers(300).map((number) => parent.tryCommand("till", "held", number, options));
  await world.run(10_000);
  controller.abort();
  await settle(calls);
  expect(await settle([parent.command("till", "echo", 1, PATIENT)])).toEqual([1]);
  expect(changes).toEqual([]);
});

test("reports beyond the window arrive in order", async () => {
  const { world, parent, child, changes } = await pair();
  const reports: unknown[] = [];
  parent.on("child.reported", ({ data }) => reports.push(data));
  for (const number of numbers(300)) child.report(number);
  await world.until(() => reports.length === 300, { withinMs: 60_000 });
  expect(reports).toEqual(numbers(300));
  expect(changes).toEqual([]);
});
