/** Handlers that hold all slots while they wait for tasks which need one. */
import { expect, it, vi } from "vitest";
import { Observer } from "../../src/operations/observe/observer.js";
import { type Task, tasks, type Tasks } from "../../src/services.js";
import { hostedTree } from "../coordination/kit.js";
import { forever } from "../tree/node/kit.js";

type Wait = (task: Task, queue: Tasks) => Promise<unknown>;

/** A worker with two slots. An album waits for a task of the type that its input names. */
async function withWorker(options: { readonly prefetch?: number } = {}, wait: Wait = ({ result }) => result) {
  const { world, shop, b } = await hostedTree();
  const warn = vi.fn<(fields: object, message: string) => void>();
  const a = world.node({ path: "shop.worker", logger: { debug: () => {}, info: () => {}, warn, error: warn } });
  await world.up(shop, a);
  const run = async (type: string, input?: string) => await wait(await tasks(a).create({ type, input }), tasks(a));
  const album = ({ input }: { input: unknown }) => run(String(input), "thumbnail");
  await world.settle(tasks(a).work({ album, thumbnail: () => "small", video: forever }, { slots: 2, ...options }));
  const runTwo = (type: string, input?: string) => Promise.allSettled([run(type, input), run(type, input)]);
  const problems = () => world.settle(new Observer(b).read("attention", {}));
  return { world, b, warn, runTwo, problems };
}

it.each([{}, { prefetch: 2 }])("names them once in the log, and as a problem, with %o", async (options) => {
  const { world, warn, runTwo, problems } = await withWorker(options);
  void runTwo("album", "thumbnail");
  await world.run(35_000);
  const remedy = expect.stringContaining("{ slots");
  expect(warn.mock.calls).toMatchObject([
    [{ event: "tasks.slotsHeld", holders: ["album"], awaited: ["thumbnail"] }, remedy],
  ]);
  await world.run(900_000);
  expect(warn).toHaveBeenCalledOnce();
  const found = await problems();
  expect(found).toContainEqual(expect.objectContaining({ state: "blocked", remedy }));
  expect(JSON.stringify(found)).not.toContain("add workers");
});

it("ends the problem when the awaited type gets slots", async () => {
  const { world, b, runTwo, problems } = await withWorker();
  const results = runTwo("album", "thumbnail");
  await world.run(35_000);
  expect(await problems()).toHaveLength(1);
  await world.settle(tasks(b).work({ thumbnail: () => "small" }));
  await world.settle(results);
  expect(await problems()).toEqual([]);
});

it("names handlers that wait for their own type", async () => {
  const { world, warn, runTwo } = await withWorker();
  void runTwo("album", "album");
  await world.run(35_000);
  expect(warn.mock.calls).toMatchObject([
    [{ holders: ["album"], awaited: ["album"] }, expect.stringContaining("another type")],
  ]);
});

it.each([{}, { prefetch: 4 }])(
  "warns once, of no deadlock, when long handlers keep another type waiting, with %o",
  async (options) => {
    const { world, warn, runTwo, problems } = await withWorker(options);
    void runTwo("video");
    await world.run(1_000);
    void Promise.allSettled([runTwo("video"), runTwo("thumbnail")]);
    await world.run(55_000);
    expect(warn).not.toHaveBeenCalled();
    await world.run(10_000);
    expect(warn.mock.calls).toMatchObject([
      [{ event: "tasks.slotsBusy", holders: ["video"], waiting: ["thumbnail"] }, expect.stringContaining("{ slots")],
    ]);
    await world.run(235_000);
    expect(warn).toHaveBeenCalledOnce();
    expect(await problems()).not.toContainEqual(expect.objectContaining({ state: "blocked" }));
  },
);

it("is silent while the tasks behind long handlers lack more than a slot", async () => {
  const { world, b, warn, runTwo } = await withWorker();
  void runTwo("video");
  await world.settle(tasks(b).pause("thumbnail"));
  void runTwo("thumbnail");
  await world.settle(tasks(b).create({ type: "album", needs: { gpu: true } }));
  await world.run(75_000);
  expect(warn).not.toHaveBeenCalled();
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
  ["Promise.all", 35_000, ({ result }) => Promise.all([result, forever()])],
  ["Promise.allSettled", 35_000, ({ result }) => Promise.allSettled([result])],
  ["Promise.race", 35_000, ({ result }) => Promise.race([result, forever()])],
  ["catch", 35_000, ({ result }) => result.catch(() => null)],
  ["the task's id", 35_000, ({ id }, queue) => queue.result(id, { timeoutMs: 600_000 })],
  ["a callback", 700_000, ({ result }) => new Promise((resolve, reject) => void result.then(() => resolve(1), reject))],
])("names handlers that wait through %s within %i ms", async (_, withinMs, wait) => {
  const { world, warn, runTwo } = await withWorker({}, wait);
  void runTwo("album", "thumbnail");
  await world.run(withinMs);
  expect(warn.mock.calls.filter(([fields]) => "awaited" in fields)).toHaveLength(1);
});
