/** Deploys that change the limits of a declared task, on one log in memory and in virtual time. */
import { beforeEach, expect, it } from "vitest";
import { type App, type AppOptions, operation, task } from "../../src/app.js";
import { Closers } from "../../src/app/closers.js";
import { resolveAppOptions } from "../../src/app/options/options.js";
import { Replica } from "../../src/app/replica/replica.js";
import { sleep } from "../../src/base/async/sleep.js";
import type { Log } from "../../src/log/log.js";
import { memoryLog } from "../../src/log/memory-log.js";
import type { DeclaredTaskOptions, TaskDefaults } from "../../src/tasks/task-definition.js";
import { SimulatedClock } from "../../src/testing/index.js";
import { memoryTransport } from "../../src/tree/transport/memory.js";
import type { Transport } from "../../src/tree/transport/transport.js";
import { findings } from "../support/findings.js";

const HOUR_MS = 3_600_000;

let clock: SimulatedClock;
let log: Log;
let transport: Transport;
let lines: string[];
let started: number;
let running: number;
let most: number;

beforeEach(() => {
  clock = new SimulatedClock();
  log = memoryLog({ clock });
  transport = memoryTransport({ tree: "shop", clock });
  lines = [];
  started = 0;
  running = 0;
  most = 0;
});

async function settled<Value>(promise: Promise<Value>): Promise<Value> {
  let isSettled = false;
  const note = (): void => void (isSettled = true);
  promise.then(note, note);
  expect(await clock.runUntil(() => isSettled, { withinMs: 120_000 })).toBe(true);
  return promise;
}

async function start(tasks: AppOptions["tasks"] = {}): Promise<App> {
  const note = (fields: object, message: string): void => void lines.push(JSON.stringify([fields, message]));
  const logger = { debug: note, info: note, warn: note, error: note };
  const resolved = resolveAppOptions({ name: "shop", storage: "memory", tasks, clock, logger });
  const storage = { transport, log, actors: undefined, workflows: undefined };
  const replica = new Replica({ ...resolved, address: { kind: "jetstream" } }, storage, new Closers(clock, () => {}));
  await settled(replica.start(new AbortController().signal));
  return replica;
}

async function run(): Promise<void> {
  started += 1;
  running += 1;
  most = Math.max(most, running);
  await sleep(clock, 1_000);
  running -= 1;
}

function declare(defaults: TaskDefaults) {
  return task("sync", operation<null, void>(), defaults);
}

async function create(app: App, defaults: TaskDefaults, count: number, options?: DeclaredTaskOptions): Promise<void> {
  const creations = Array.from({ length: count }, () => app.tasks.create(declare(defaults), null, options));
  await settled(Promise.all(creations));
}

/** Returns how many handlers ran at once, after those of earlier code had ended. */
async function concurrency(): Promise<number> {
  await clock.advance(2_000);
  most = 0;
  await clock.advance(2_000);
  return most;
}

const SHAPES: Readonly<Record<string, (max: number) => TaskDefaults>> = {
  limit: (max) => ({ limit: { key: "partner", max } }),
  "limit with a fair key": (max) => ({ limit: { key: "partner", max }, fairKey: "ann" }),
  limits: (max) => ({ limits: [{ key: "partner", max }], limit: { key: "all", max: 9 } }),
};

it.each(Object.entries(SHAPES))("raises the %s of waiting tasks, and lowers it after a rollback", async (_, shape) => {
  const old = await start(declare(shape(1)).handler(run));
  await create(old, shape(1), 100);
  expect(await concurrency()).toBe(1);
  const next = await start(declare(shape(8)).handler(run));
  expect(await concurrency()).toBe(8);
  await settled(next.stop());
  expect(await concurrency()).toBe(1);
});

it.each(Object.entries(SHAPES))(
  "lowers the %s of tasks that have passed it and wait for a worker",
  async (_, shape) => {
    const web = await start();
    await create(web, shape(8), 12);
    await start(declare(shape(2)).handler(run));
    await create(web, shape(8), 2);
    await clock.advance(10_000);
    expect([most, started]).toEqual([2, 14]);
  },
);

it("applies a shorter period to the starts that still count", async () => {
  const hourly = { rateLimit: { max: 2, perMs: HOUR_MS } };
  await create(await start(declare(hourly).handler(run)), hourly, 10);
  await clock.advance(60_000);
  expect(started).toBe(2);
  await start(declare({ rateLimit: { max: 2, perMs: 10_000 } }).handler(run));
  await clock.advance(15_000);
  expect(started).toBe(6);
});

it("applies a longer period to the starts that still count", async () => {
  const often = { rateLimit: { max: 2, perMs: 60_000 } };
  await create(await start(declare(often).handler(run)), often, 10);
  await start(declare({ rateLimit: { max: 2, perMs: HOUR_MS } }).handler(run));
  await clock.advance(120_000);
  expect(started).toBe(2);
});

it.each([
  ["was given to create", { limit: { key: "partner", max: 2 } }, "partner"],
  ["has a key that is no longer declared", {}, "other"],
])("keeps a limit that %s", async (_, options, key) => {
  await create(await start(), { limit: { key: "partner", max: 2 } }, 50, options);
  await start(declare({ limit: { key, max: 8 } }).handler(run));
  expect(await concurrency()).toBe(2);
});

it("forgets a declaration when a plain handler takes its place", async () => {
  const old = await start(declare({ limit: { key: "partner", max: 1 } }).handler(run));
  await settled(old.stop());
  await create(await start({ sync: run }), { limit: { key: "partner", max: 4 } }, 50);
  expect(await concurrency()).toBe(4);
});

it("applies the declaration of a handler that is given to work, before its first task and after a failover", async () => {
  const limited = SHAPES["limit"] as (max: number) => TaskDefaults;
  const root = await start();
  const [web, worker] = [await start(), await start()];
  await create(web, limited(8), 200);
  await settled(worker.tasks.work(declare(limited(2)).handler(run), { slots: 10 }));
  await clock.advance(3_000);
  expect(most).toBe(2);
  await settled(root.stop());
  await clock.advance(15_000);
  expect(await concurrency()).toBe(2);
});

it("forgets a declaration when a plain handler is given to work, unless the same replica has declared it", async () => {
  const old = await start(declare({ limit: { key: "partner", max: 1 } }).handler(run));
  await create(old, { limit: { key: "partner", max: 4 } }, 50);
  await settled(old.tasks.work({ sync: run }, { slots: 10 }));
  expect(await concurrency()).toBe(1);
  await settled((await start()).tasks.work({ sync: run }, { slots: 10 }));
  expect(await concurrency()).toBe(4);
});

it("gives each of two workers that start at once its own id", async () => {
  const app = await start();
  const starts = [1, 2].map((priority) => app.tasks.work(declare({ priority }).handler(run)));
  await settled(Promise.all(starts));
  expect(await settled(app.tasks.workers())).toHaveLength(2);
});

it("calls no declaration a leftover, and logs no header of one", async () => {
  const web = await start();
  const one = await start(declare({ meta: { token: "secret" }, priority: 1 }).handler(run));
  const other = await start(declare({ meta: { token: "secret" }, priority: 2 }).handler(run));
  expect(lines.join()).toContain("running replicas disagree on tasks.sync");
  await settled(Promise.all([one.stop(), other.stop()]));
  await clock.advance(2_000);
  expect(await settled(findings(web.node, "settings"))).toEqual([]);
  expect(lines.join()).not.toMatch(/secret|settingKept/);
});

it("raises the limit of a schedule's ticks", async () => {
  const declared = (max: number) => declare({ limit: { key: "partner", max } });
  const old = await start(declared(1).handler(run));
  await settled(old.schedules.declare("often", { everyMs: 100, task: declared(1), input: null }));
  expect(await concurrency()).toBe(1);
  await settled(old.stop());
  const raised = await start(declared(3).handler(run));
  expect(await concurrency()).toBe(3);
  await settled(raised.stop());
});
