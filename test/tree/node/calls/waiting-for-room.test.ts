/** Long lines of calls with `onOverload: "wait"`: what they cost, and which calls may pass them. */
import { afterEach, expect, test, vi } from "vitest";
import { sleep } from "../../../../src/base/async/sleep.js";
import type { CommandOptions, HandlerContext } from "../../../../src/index.js";
import { CallTable } from "../../../../src/tree/calls/call-table.js";
import { Stage } from "../../../pools/kit.js";
import { forever, World } from "../kit.js";

const WAIT = { onOverload: "wait", timeoutMs: 600_000 } as const;
const range = (length: number): number[] => Array.from({ length }, (_, number) => number);

afterEach(() => void vi.restoreAllMocks());

/** A parent and a child that have room for five calls between them. `work` and `other` take 10 ms. */
async function narrow() {
  const world = new World();
  const started: number[] = [];
  const work = async (number: number): Promise<void> => {
    started.push(number);
    await sleep(world.clock, 10);
  };
  const commands = { work, other: work, hang: forever, quick: () => "done" };
  const shop = world.node({ path: "shop", children: [{ id: "eu" }], linkQueueMax: 2 });
  const eu = world.node({ path: "shop.eu", commands, concurrency: 1, queueMax: 2 });
  await world.up(shop, eu);
  const call = (name: string, input?: number, options: CommandOptions = {}) =>
    shop.tryCommand("eu", name, input, { ...WAIT, ...options });
  return { world, shop, started, call };
}

test.for<[string, (number: number) => CommandOptions]>([
  ["plain calls", () => ({})],
  ["calls with keys", (number) => ({ key: `key-${number}` })],
  ["calls with ids", (number) => ({ commandId: `id-${number}` })],
])("%s are offered a few times each, however many wait", async ([, optionsOf]) => {
  const { world, started, call } = await narrow();
  const submit = vi.spyOn(CallTable.prototype, "submit");
  await world.settle(Promise.all(range(200).map((number) => call("work", number, optionsOf(number)))), 60_000);
  expect(started).toEqual(range(200));
  expect(submit.mock.calls.length).toBeLessThan(3 * 200);
});

test("calls of several operations keep their order, also those that join later", async () => {
  const { world, started, call } = await narrow();
  const calls: Promise<unknown>[] = [];
  for (const number of range(90)) {
    calls.push(call(number % 3 === 0 ? "other" : "work", number, number % 7 === 0 ? { key: "a" } : {}));
    if (number % 30 === 29) await world.run(400);
  }
  await world.settle(Promise.all(calls), 60_000);
  expect(started).toEqual(range(90));
});

test("each pause fills all the room that there is", async () => {
  const { world, call } = await narrow();
  const beforeMs = world.nowMs;
  await world.settle(Promise.all(range(100).map((number) => call("work", number))), 60_000);
  const [pauseMaxMs, room] = [300, 4];
  expect(world.nowMs - beforeMs).toBeLessThan((100 / room) * pauseMaxMs);
});

test("a call in the middle of the line ends at its deadline, and says that there was no room", async () => {
  const { world, call } = await narrow();
  for (const _ of range(20)) void call("hang");
  const beforeMs = world.nowMs;
  const calls = [2_345, 1_234, 7].map(async (timeoutMs) => {
    const outcome = await call("hang", 0, { timeoutMs });
    return { ...outcome, afterMs: world.nowMs - beforeMs };
  });
  for (const _ of range(20)) void call("hang");
  const error = { code: "DEADLINE_EXCEEDED", message: expect.stringContaining("already wait for this link") };
  expect(await world.settle(Promise.all(calls))).toMatchObject([
    { status: "notStarted", error, afterMs: 2_345 },
    { status: "notStarted", error, afterMs: 1_234 },
    { status: "notStarted", afterMs: 7 },
  ]);
});

test("aborted calls end at once and never start, wherever they stand", async () => {
  const { world, started, call } = await narrow();
  const controller = new AbortController();
  const isAborted = (number: number): boolean => number >= 30 && number % 2 === 0;
  const calls = range(60).map((number) => call("work", number, isAborted(number) ? { signal: controller.signal } : {}));
  await world.run(350);
  controller.abort();
  const aborted = await Promise.all(calls.filter((_, number) => isAborted(number)));
  for (const outcome of aborted) expect(outcome).toMatchObject({ status: "notStarted", error: { code: "CANCELLED" } });
  await world.settle(Promise.all(calls));
  expect(started).toEqual(range(60).filter((number) => !isAborted(number)));
});

test("the whole line is answered when its node ends", async () => {
  const { world, shop, call } = await narrow();
  const calls = range(30).map(() => call("hang"));
  await world.run(1_000);
  await world.settle(shop.stop(), 120_000);
  const outcomes = await world.settle(Promise.all(calls));
  for (const outcome of outcomes.slice(10)) expect(outcome.status).toBe("notStarted");
});

test("an urgent call passes the line after one pause", async () => {
  const { world, call } = await narrow();
  for (const _ of range(50)) void call("hang");
  await world.run(1_000);
  expect(await world.settle(call("quick", 0, { urgent: true }), 400)).toMatchObject({ value: "done" });
});

test("a keyed call passes those that wait for a full pool", async () => {
  const stage = new Stage({ callsPerMemberMax: 1 }, { linkQueueMax: 2 });
  await stage.join("a");
  for (const _ of range(50)) void stage.work(100_000, WAIT);
  await stage.run(1_000);
  expect(await stage.settle(stage.work(0, { ...WAIT, key: "customer" }), 400)).toBe("a");
});

test("a repeated id gets its outcome while others wait for a full pool", async () => {
  const stage = new Stage({ callsPerMemberMax: 1 }, { linkQueueMax: 2 });
  await stage.join("a");
  await stage.settle(stage.work(0, { commandId: "paid" }));
  for (const number of range(50)) void stage.work(100_000, { ...WAIT, commandId: `other-${number}` });
  await stage.run(1_000);
  expect(await stage.settle(stage.work(0, { ...WAIT, commandId: "paid" }), 400)).toBe("a");
});

test("a nested call passes the calls that wait for its outer call", async () => {
  const world = new World();
  const shop = world.node({
    path: "shop",
    children: [{ id: "eu" }],
    linkQueueMax: 2,
    commands: { back: (_: unknown, context) => context.call("shop.eu", "go", false, WAIT) },
  });
  const eu = world.node({
    path: "shop.eu",
    queueMax: 64,
    commands: { go: (isOuter: boolean, context) => (isOuter ? context.call("shop", "back") : "inner") },
  });
  await world.up(shop, eu);
  const calls = range(400).map(() => shop.call("shop.eu", "go", true, WAIT));
  expect(await world.settle(Promise.all(calls), 20_000)).toEqual(range(400).map(() => "inner"));
});

test("nested calls do not wait behind a call of another chain, for which their outer calls leave no room", async () => {
  const world = new World();
  const back = async (count: number, { call }: HandlerContext): Promise<void> => {
    await sleep(world.clock, count === 1 ? 100 : 500);
    await Promise.all(range(count).map(() => call("shop.eu", "go", null, WAIT)));
  };
  const go = (count: number | null, { call }: HandlerContext): unknown =>
    count === null ? "inner" : call("shop", "back", count, { timeoutMs: 600_000 });
  const shop = world.node({
    path: "shop",
    children: [{ id: "eu" }, { id: "us" }],
    linkQueueMax: 2,
    commands: { back },
  });
  await world.up(shop, ...["eu", "us"].map((id) => world.node({ path: `shop.${id}`, queueMax: 64, commands: { go } })));
  const calls = range(400).map(() => shop.call("shop.eu", "go", 10, WAIT));
  calls.push(shop.call("shop.us", "go", 1, WAIT));
  expect(await world.settle(Promise.all(calls), 60_000)).toHaveLength(401);
});
