/** Handlers that hold all slots, and lend them if they wait for tasks which need one. */
import { expect, it, vi } from "vitest";
import { type Task, type TaskContext, tasks, type Tasks } from "../../src/services.js";
import { hostedTree } from "../coordination/kit.js";
import { forever } from "../tree/node/kit.js";

type Wait = (task: Task, queue: Tasks, handler?: TaskContext) => Promise<unknown>;

/** A worker with two slots. An album waits for a task of the type that its input names. */
async function withWorker(options: { readonly prefetch?: number } = {}, wait: Wait = ({ result }) => result) {
  const { world, shop, b } = await hostedTree();
  const warn = vi.fn<(fields: object, message: string) => void>();
  const a = world.node({ path: "shop.worker", logger: { debug: () => {}, info: () => {}, warn, error: warn } });
  await world.up(shop, a);
  const run = async (type: string, input?: string, handler?: TaskContext) =>
    await wait(await tasks(a).create({ type, input }), tasks(a), handler);
  const album = (task: TaskContext) => run(String(task.input), "thumbnail", task);
  await world.settle(tasks(a).work({ album, thumbnail: () => "small", video: forever }, { slots: 2, ...options }));
  const runTwo = (type: string, input?: string) => Promise.allSettled([run(type, input), run(type, input)]);
  return { world, b, warn, runTwo };
}

const BOTH_SMALL = [{ value: "small" }, { value: "small" }];

it.each([{}, { prefetch: 1 }, { prefetch: 2 }])(
  "awaited tasks run in the slots of their waiters, with %o",
  async (options) => {
    const { world, warn, runTwo } = await withWorker(options);
    const startMs = world.nowMs;
    expect(await world.settle(runTwo("album", "thumbnail"))).toMatchObject(BOTH_SMALL);
    expect(world.nowMs - startMs).toBeLessThan(500);
    expect(warn).not.toHaveBeenCalled();
  },
);

it("handlers may wait for their own type", async () => {
  const { world, runTwo } = await withWorker();
  expect(await world.settle(runTwo("album", "album"))).toMatchObject(BOTH_SMALL);
});

it("a handler lends its slot beside one that never ends", async () => {
  const { world, b } = await withWorker();
  await world.settle(tasks(b).create({ type: "video" }));
  const { result } = await world.settle(tasks(b).create({ type: "album", input: "thumbnail" }));
  expect(await world.settle(result)).toBe("small");
});

it.each([1, 3])("a long queue of waiters, each with %i tasks, never works beyond its slots", async (count) => {
  const { world, a, b } = await hostedTree();
  const running = { albums: 0, working: 0 };
  const most = { ...running };
  const during = async (what: keyof typeof running, act: () => Promise<unknown>): Promise<void> => {
    most[what] = Math.max(most[what], (running[what] += 1));
    await act();
    running[what] -= 1;
  };
  const work = () => during("working", () => new Promise<void>((end) => void a.clock.setTimeout(end, 200)));
  const thumbnail = async () => await (await tasks(a).create({ type: "thumbnail" })).result;
  const album = () =>
    during("albums", async () => {
      await Promise.all(Array.from({ length: count }, thumbnail));
      await work();
    });
  const albums = await world.settle(Promise.all(Array.from({ length: 12 }, () => tasks(b).create({ type: "album" }))));
  await world.settle(tasks(a).work({ album, thumbnail: work }, { slots: 3 }));
  await world.settle(Promise.all(albums.map(({ result }) => result)));
  expect(most).toEqual({ albums: 3, working: 3 });
});

it("an awaited task that is delayed, fails once or is costly gets its loan too", async () => {
  const { world, a, b } = await hostedTree();
  const terms = { delayMs: 3_000, cost: 2, retry: { maxAttempts: 2 } };
  const album = async () => await (await tasks(a).create({ type: "thumbnail", ...terms })).result;
  const thumbnail = ({ attempt }: TaskContext) => (attempt === 1 ? Promise.reject(new Error("bad")) : "small");
  await world.settle(tasks(a).work({ album, thumbnail }, { slots: 2 }));
  const { result } = await world.settle(tasks(b).create({ type: "album" }));
  expect(await world.settle(result)).toBe("small");
});

it.each([{}, { prefetch: 4 }])(
  "long handlers let one task of another type start after 10 s, with %o",
  async (options) => {
    const { world, a, b } = await hostedTree();
    const started: string[] = [];
    const hang = ({ type }: TaskContext) => (started.push(type), forever());
    await world.settle(tasks(a).work({ video: hang, audio: hang }, { slots: 2, ...options }));
    for (const type of ["video", "video", "video", "audio", "audio"]) await world.settle(tasks(b).create({ type }));
    await world.run(9_000);
    expect(started).toEqual(["video", "video"]);
    await world.run(2_000);
    expect(started).toEqual(["video", "video", "audio"]);
    await world.run(300_000);
    expect(started).toHaveLength(3);
  },
);

it.each([2, 3])("with %i slots, a queue of handlers whose waits are hidden stalls only once", async (slots) => {
  const { world, a, b } = await hostedTree();
  const via = (type: string) => async () => await (await tasks(b).create({ type })).result;
  await world.settle(tasks(a).work({ album: via("page"), page: via("thumbnail"), thumbnail: () => 1 }, { slots }));
  const albums = await world.settle(Promise.all(Array.from({ length: 30 }, () => tasks(b).create({ type: "album" }))));
  let ended = 0;
  for (const { result } of albums) void result.then(() => (ended += 1));
  await world.run(30_000);
  expect(ended).toBe(30);
});

it.each([
  ["whose handlers keep ending", 2, 8_000],
  ["with one slot", 1, 30_000],
])("a worker %s runs no more than its slots", async (_, slots, workMs) => {
  const { world, a, b } = await hostedTree();
  const count = { running: 0, most: 0 };
  const work = async (): Promise<void> => {
    count.most = Math.max(count.most, (count.running += 1));
    await new Promise<void>((end) => void a.clock.setTimeout(end, workMs));
    count.running -= 1;
  };
  await world.settle(tasks(a).work({ video: work, audio: work }, { slots }));
  for (const type of ["video", "video", "video", "video", "audio"]) await world.settle(tasks(b).create({ type }));
  await world.run(160_000);
  expect(count).toEqual({ running: 0, most: slots });
});

it("starts no task that lacks more than a slot", async () => {
  const { world, b, runTwo } = await withWorker();
  void runTwo("video");
  await world.settle(tasks(b).pause("thumbnail"));
  void runTwo("thumbnail");
  await world.settle(tasks(b).create({ type: "album", needs: { gpu: true } }));
  await world.run(75_000);
  expect(await world.settle(tasks(b).list({ state: "waiting" }))).toHaveLength(3);
});

it("is silent while handlers wait for tasks that run elsewhere", async () => {
  const { world, b, warn, runTwo } = await withWorker();
  await world.settle(tasks(b).work({ print: forever }, { slots: 1 }));
  void runTwo("album", "print");
  await world.run(100_000);
  expect(warn).not.toHaveBeenCalled();
});

it("is silent while a caller awaits a batch of very long tasks", async () => {
  const { world, warn, runTwo } = await withWorker();
  void runTwo("video");
  await world.run(1_000);
  void runTwo("video");
  await world.run(700_000);
  expect(warn).not.toHaveBeenCalled();
});

it.each<[string, number, Wait]>([
  ["Promise.all", 500, ({ result }) => Promise.all([result, Promise.resolve()]).then(([first]) => first)],
  ["Promise.allSettled", 500, ({ result }) => Promise.allSettled([result]).then(() => "small")],
  ["Promise.race", 500, ({ result }) => Promise.race([result, forever()])],
  ["catch", 500, ({ result }) => result.catch(() => null)],
  ["the task's id", 500, ({ id }, queue) => queue.result(id, { timeoutMs: 600_000 })],
  ["a checkpoint", 500, ({ result }, _, task) => task?.checkpoint("thumbnail", () => result) ?? result],
  ["a callback", 11_000, ({ result }) => new Promise((end, reject) => void result.then((value) => end(value), reject))],
])("handlers that wait through %s end within %i ms", async (_, withinMs, wait) => {
  const { world, runTwo } = await withWorker({}, wait);
  let results: unknown;
  void runTwo("album", "thumbnail").then((both) => (results = both));
  await world.run(withinMs);
  expect(results).toMatchObject(BOTH_SMALL);
});

it.each([{}, { prefetch: 2 }])("a loan ends when its handler is abandoned, with %o", async (options) => {
  const { world, a, b } = await hostedTree();
  const terms = { type: "thumbnail", timeoutMs: 300, retry: { maxAttempts: 1 } };
  const album = async ({ input }: TaskContext) =>
    await (await tasks(a).create({ ...terms, input })).result.catch(() => "none");
  const thumbnail = ({ input }: TaskContext) => (input === "hang" ? forever() : "small");
  await world.settle(tasks(a).work({ album, thumbnail }, { slots: 1, ...options }));
  const results: unknown[] = [];
  for (const input of ["hang", "end"]) {
    const { result } = await world.settle(tasks(b).create({ type: "album", input }));
    void result.then((value) => results.push(value));
    await world.run(60_000);
  }
  expect(results).toEqual(["none", "small"]);
});
