/** Rate limits, debounce, replace, pause, `runAt` and bulk operations. */
import { expect, test } from "vitest";
import { hosting, type RunningTask, tasks } from "../../src/services.js";
import { forever, gate } from "../tree/node/kit.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";

const DAY_MS = 86_400_000;
const echo = ({ input }: RunningTask): unknown => input;

/** The shortest time in which `max + 1` of these starts fall. */
function tightestMs(starts: readonly number[], max: number): number {
  return Math.min(...starts.slice(max).map((atMs, index) => atMs - (starts[index] as number)));
}

test.for(ENGINES)("$name: a rate limit counts retries, spans types and holds no slot", async (engine) => {
  const { world, shop, a } = await hostedTree({ engine });
  const starts: number[] = [];
  const call = ({ attempt }: RunningTask): void => {
    starts.push(world.nowMs);
    if (attempt === 1) throw new Error("503");
  };
  await world.settle(tasks(a).work({ call, sync: call, echo }));
  const options = { rateLimit: { key: "partner", max: 2, perMs: 1_000 }, retry: { initialDelayMs: 0 } };
  const created = await world.settle(
    Promise.all(["call", "sync", "call", "sync"].map((type) => tasks(shop).create({ type, ...options }))),
  );
  const other = await world.settle(tasks(shop).create({ type: "echo", input: 1 }));
  expect([await world.settle(other.result), starts.length]).toEqual([1, 2]);
  expect(await world.settle(tasks(shop).explain(created[3]?.id ?? ""))).toMatchObject({
    state: "limited",
    explanation: expect.stringContaining("the rate limit partner allows 2 starts in 1 s") as string,
  });
  await world.settle(Promise.all(created.map(({ result }) => result)));
  expect(starts).toHaveLength(8);
  expect(tightestMs(starts, 2)).toBeGreaterThanOrEqual(1_000);
});

test("a rate limit holds for tasks that waited at a prefetching worker, and over a change of root", async () => {
  const { world, shop, log, a, b } = await hostedTree();
  const starts: number[] = [];
  const busy = gate();
  const handlers = { slow: () => busy.opened, call: () => void starts.push(world.nowMs) };
  await world.settle(tasks(a).work(handlers, { prefetch: 10 }));
  await world.settle(tasks(b).create({ type: "slow" }));
  const create = () => tasks(b).create({ type: "call", rateLimit: { max: 2, perMs: 20_000 } });
  const created = await world.settle(Promise.all(Array.from({ length: 6 }, create)));
  await world.run(50_000);
  busy.open();
  await world.until(() => starts.length >= 2);
  await world.settle(shop.stop());
  await world.settle(world.node({ path: "shop", ...hosting(log) }).start());
  await world.settle(Promise.all(created.map(({ result }) => result)), 120_000);
  expect(tightestMs(starts, 2)).toBeGreaterThanOrEqual(20_000);
});

test.for(ENGINES)("$name: debounced creations run once, with the latest input", async (engine) => {
  const { world, shop, a } = await hostedTree({ engine });
  const runs: unknown[] = [];
  await world.settle(tasks(a).work({ index: ({ input }) => (runs.push(input), input) }));
  const create = (input: number, key = "doc") =>
    world.settle(tasks(shop).create({ type: "index", input, debounce: { key, delayMs: 2_000 } }));
  const first = await create(1);
  await world.run(1_200);
  const second = await create(2);
  await world.run(1_200);
  expect([second.id, second.isNew, runs]).toEqual([first.id, false, []]);
  expect(await world.settle(Promise.all([first.result, second.result]))).toEqual([2, 2]);
  const later = await Promise.all([create(3), create(4, "other")]);
  await world.settle(Promise.all(later.map(({ result }) => result)));
  expect(runs).toEqual([2, 3, 4]);
});

test("maxDelayMs ends a debounce, and a creation during the run makes a new task", async () => {
  const { world, shop, a } = await hostedTree();
  await world.settle(tasks(a).work({ index: forever }));
  const ids: string[] = [];
  for (let round = 0; round < 5; round += 1) {
    const debounce = { key: "doc", delayMs: 1_000, maxDelayMs: 2_000 };
    ids.push((await world.settle(tasks(shop).create({ type: "index", input: round, debounce }))).id);
    await world.run(800);
  }
  expect(ids.map((id) => ids.indexOf(id))).toEqual([0, 0, 0, 3, 3]);
  expect(await world.settle(tasks(shop).get(ids[0] ?? ""))).toMatchObject({ state: "running", input: 2 });
});

test.for(ENGINES)("$name: replace cancels the earlier task, a running one only if asked to", async (engine) => {
  const { world, shop, a } = await hostedTree({ engine });
  const board = tasks(shop);
  await world.settle(tasks(a).work({ build: forever }, { slots: 3 }));
  const create = (id: string, more = {}) =>
    world.settle(board.create({ type: "build", id, replace: { key: "main" }, ...more }));
  const first = await create("1", { delayMs: 5_000 });
  await create("2");
  await create("3");
  await create("4", { replace: { key: "main", cancelsRunning: true } });
  expect(String(await world.failure(first.result))).toContain("task 2 replaced it");
  const states = (await world.settle(board.list())).map(({ state }) => state);
  expect(states).toEqual(["cancelled", "running", "cancelled", "running"]);
});

test.for(ENGINES)("$name: a paused type waits in order, and frees its keys for other types", async (engine) => {
  const { world, shop, a } = await hostedTree({ engine });
  const board = tasks(shop);
  const limit = { key: "tenant", max: 1 };
  const create = (type: string, input: number, more = {}) => world.settle(board.create({ type, input, ...more }));
  const mails = [await create("mail", 1, { limit }), await create("mail", 2, { limit })];
  expect(await world.settle(board.pause("mail", { reason: "outage", by: "ops" }))).toBe(true);
  expect(await world.settle(board.pause("mail"))).toBe(false);
  const ran: unknown[] = [];
  const run = ({ input }: RunningTask) => void ran.push(input);
  await world.settle(tasks(a).work({ mail: run, sms: run }, { slots: 4 }));
  const plain = await create("mail", 9);
  mails.push(await create("mail", 3, { limit }));
  await world.settle((await create("sms", 0, { limit })).result);
  expect(ran).toEqual([0]);
  expect((await world.settle(board.explain(plain.id))).explanation).toContain("ops (at shop) paused the type mail");
  expect(await world.settle(board.paused())).toMatchObject([{ type: "mail", reason: "outage" }]);
  expect(await world.settle(board.queues())).toMatchObject([{ type: "mail", isPaused: true }]);
  expect(await world.settle(board.resume("mail"))).toBe(true);
  await world.settle(Promise.all([plain, ...mails].map(({ result }) => result)));
  expect(ran.filter((each) => each !== 9)).toEqual([0, 1, 2, 3]);
});

test("a pause takes prefetched tasks back, keeps claim(id) out, and outlasts the root", async () => {
  const { world, shop, log, a, b } = await hostedTree();
  const [busy, ran] = [gate(), [] as unknown[]];
  await world.settle(tasks(a).work({ mail: ({ id }) => (ran.push(id), busy.opened) }, { prefetch: 2 }));
  await world.settle(Promise.all(["1", "2"].map((id) => tasks(b).create({ type: "mail", id }))));
  await world.settle(tasks(b).pause("mail"));
  await world.run(100);
  busy.open();
  await world.settle(shop.stop());
  await world.settle(world.node({ path: "shop", ...hosting(log) }).start());
  const puller = await world.settle(tasks(b).work({}, { types: ["mail"] }));
  expect([await world.settle(puller.claim("2")), ran]).toEqual([null, ["1"]]);
  await world.settle(tasks(b).resume("mail"));
  await world.settle(tasks(b).result("2"));
});

test.for(ENGINES)("$name: runAt takes a date in the past, soon, or a year ahead", async (engine) => {
  const { world, shop, a } = await hostedTree({ engine, tasks: { endedMs: 400 * DAY_MS } });
  await world.settle(tasks(a).work({ now: () => shop.clock.wallNow() }));
  const nowMs = shop.clock.wallNow();
  const create = (runAt: Date | number) => world.settle(tasks(shop).create<number>({ type: "now", runAt }));
  const [far, soon, past] = [
    await create(nowMs + 365 * DAY_MS),
    await create(new Date(nowMs + 9_000)),
    await create(0),
  ];
  expect(await world.settle(past.result)).toBeLessThan(nowMs + 9_000);
  expect(await world.settle(soon.result)).toBeGreaterThanOrEqual(nowMs + 9_000);
  const { state, dueMs } = await world.settle(tasks(shop).explain(far.id));
  expect([state, dueMs]).toEqual(["delayed", nowMs + 365 * DAY_MS]);
});

test("a long waitMs keeps its deadline when the root is replaced", async () => {
  const { world, shop, log, a } = await hostedTree();
  const { result } = await world.settle(tasks(a).create({ type: "unhandled", waitMs: 100_000 }));
  await world.run(80_000);
  await world.settle(shop.stop());
  await world.settle(world.node({ path: "shop", ...hosting(log) }).start());
  expect(await world.failure(result, 40_000)).toMatchObject({ state: "expired" });
});

test("a short waitMs keeps its deadline when the root is replaced", async () => {
  const { world, shop, log, a } = await hostedTree();
  const { result } = await world.settle(tasks(a).create({ type: "unhandled", waitMs: 30_000 }));
  await world.run(20_000);
  await world.settle(shop.stop());
  await world.settle(world.node({ path: "shop", ...hosting(log) }).start());
  expect(await world.failure(result, 15_000)).toMatchObject({ state: "expired" });
});

test.for(ENGINES)("$name: a task whose waitMs has passed during a downtime does not start", async (engine) => {
  const { world, shop, log, a } = await hostedTree({ engine, leaseMs: 120_000 });
  const started: string[] = [];
  const mail = ({ id, attempt }: RunningTask): void => {
    if (id === "retry" && attempt === 1) throw new Error("no paper");
    started.push(id);
  };
  await world.settle(tasks(a).work({ mail }, { slots: 10 }));
  const limit = { key: "ann", max: 1 };
  const options = {
    delayed: { delayMs: 5_000, waitMs: 10_000 },
    retry: { retry: { initialDelayMs: 5_000 }, waitMs: 10_000 },
    holder: { type: "unhandled", limit, waitMs: 10_000 },
    limited: { limit, waitMs: 11_000 },
    "in time": { limit, waitMs: 50_000 },
  };
  for (const [id, each] of Object.entries(options)) await world.settle(tasks(a).create({ type: "mail", id, ...each }));
  await world.run(500);
  await world.settle(shop.stop());
  await world.run(30_000);
  const next = world.node({ path: "shop", ...hosting(log, { leaseMs: 120_000 }) });
  await world.settle(next.start());
  await world.run(10_000);
  expect(started).toEqual(["in time"]);
  expect((await world.settle(tasks(next).stats())).tasks).toMatchObject({ expired: 4, completed: 1 });
});

test.for(ENGINES)("$name: bulk operations reach every match once, beyond one record", async (engine) => {
  const { world, shop, a } = await hostedTree({ engine, tasks: { endedMax: 10 } });
  const board = tasks(shop);
  const count = 300;
  const id = (index: number): string => String(index).padEnd(200, "-");
  const create = (_: unknown, index: number) =>
    board.create({ type: "mail", id: id(index), retry: { maxAttempts: 1 } });
  let runs = 0;
  const mail = () => Promise.reject(new Error(`failure ${(runs += 1)}`));
  const worker = await world.settle(tasks(a).work({ mail }, { slots: 100 }));
  const created = await world.settle(Promise.all(Array.from({ length: count }, create)));
  await world.settle(Promise.allSettled(created.map(({ result }) => result)));
  await world.settle(board.create({ type: "sms", id: "sms" }));
  expect(await world.settle(board.redriveMany({ type: "mail" }))).toEqual({ count });
  await world.until(() => runs === 2 * count);
  await world.settle(worker.close());
  expect(await world.settle(board.redriveMany())).toEqual({ count });
  const progress: object[] = [];
  const options = { reason: "obsolete", onProgress: (each: object) => void progress.push(each) };
  expect(await world.settle(board.cancelMany({ type: "mail" }, options))).toEqual({ count });
  expect(progress.length).toBeGreaterThan(1);
  expect([progress[0], progress.at(-1)]).toMatchObject([{ total: count }, { count, total: count }]);
  expect((await world.settle(board.stats())).tasks).toMatchObject({ waiting: 1, dead: 0 });
});

test("lists go newest first, cancel can be conditional, and assign pushes an existing task", async () => {
  const { world, shop, a, b } = await hostedTree();
  const board = tasks(shop);
  const busy = gate();
  await world.settle(tasks(a).work({ t: () => busy.opened.then(() => "a") }));
  await world.settle(tasks(b).work({ t: () => busy.opened.then(() => "b") }));
  for (const id of ["1", "2", "3", "4"]) await world.settle(board.create({ type: "t", id }));
  expect(await world.settle(board.list({ order: "newest", limit: 2 }))).toMatchObject([{ id: "4" }, { id: "3" }]);
  expect(await world.settle(board.cancel("1", { ifState: "waiting" }))).toBe("running");
  expect(await world.failure(board.assign("1", "shop.b"))).toMatchObject({ reason: "NOT_WAITING" });
  expect(await world.failure(board.assign("3", "shop.c"))).toMatchObject({ reason: "UNKNOWN_WORKER" });
  await world.settle(Promise.all([board.assign("3", "shop.b"), board.assign("4", "shop.b")]));
  await world.run(1_000);
  busy.open();
  expect(await world.settle(Promise.all([board.result("3"), board.result("4")]))).toEqual(["b", "b"]);
  const { claims, pushes } = await world.settle(board.stats());
  expect([claims.count, pushes.count]).toEqual([4, 2]);
  expect(pushes.meanWaitMs).toBeGreaterThanOrEqual(1_000);
});

test.for<readonly [object, string]>([
  [{ rateLimit: { max: 0, perMs: 1 } }, "rateLimit.max"],
  [{ rateLimit: { max: 1 } }, "rateLimit.perMs"],
  [{ rateLimit: { max: 1, perMs: 1, burst: 2 } }, "rateLimit.burst"],
  [{ debounce: { key: "", delayMs: 1 } }, "debounce.key"],
  [{ debounce: { key: "k", delayMs: 5, maxDelayMs: 1 } }, "debounce.maxDelayMs"],
  [{ debounce: { key: "k", delayMs: 5 }, id: "one" }, "id"],
  [{ replace: "k" }, "replace"],
  [{ runAt: new Date(Number.NaN) }, "runAt"],
  [{ runAt: 1, delayMs: 1 }, "delayMs"],
  [{ runMs: 1 }, "runMs"],
  [{ attempts: 1 }, "attempts"],
  [{ backoffMs: 1 }, "backoffMs"],
  [{ retry: { jitter: 2 } }, "retry.jitter"],
])("%j is rejected as %s", async ([options, option]) => {
  const { world, shop } = await hostedTree();
  expect(await world.failure(tasks(shop).create({ type: "t", ...options }))).toMatchObject({ option });
});
