/** Task types with slots of their own, the counts of one type, and what a handler knows about its task. */
import { expect, it } from "vitest";
import { operation, startApp } from "../../src/app.js";
import { task, tasks } from "../../src/services.js";
import { Cluster, range } from "../actors/cluster/kit.js";
import { recorder } from "../app/shop.js";

const film = task("film", operation<void, void>());
const mail = task("mail", operation<void, void>());

function gate(): { readonly opened: Promise<void>; readonly open: () => void } {
  let open = (): void => {};
  const opened = new Promise<void>((resolve) => void (open = resolve));
  return { opened, open };
}

async function startStudio() {
  const cluster = new Cluster();
  const node = cluster.node("a");
  await cluster.settle(node.until("SYNCHRONIZED"));
  const queue = tasks(node);
  const { opened, open } = gate();
  const started: string[] = [];
  const run = ({ type }: { readonly type: string }): Promise<void> => {
    started.push(type);
    return opened;
  };
  const fill = async (): Promise<void> => {
    for (const type of ["film", "mail"]) for (const _ of range(5)) await cluster.settle(queue.create({ type }));
    await cluster.world.run(1_000);
  };
  const workers = async (): Promise<string[]> =>
    (await cluster.settle(queue.workers())).map(({ id, slots }) => `${id} ${slots}`).toSorted();
  return { cluster, queue, started, run, open, fill, workers };
}

it("keeps a type to its own slots, and the other types out of them", async () => {
  const { cluster, queue, started, run, open, fill, workers } = await startStudio();
  const handlers = { ...film.handler(run, { slots: 2 }), ...mail.handler(run) };
  const worker = await cluster.settle(queue.work(handlers, { slots: 3 }));
  await fill();
  expect([started, worker.running]).toEqual([["film", "film", "mail", "mail", "mail"], 5]);
  expect(await workers()).toEqual(["shop.a 3", "shop.a:film 2"]);
  const counts = { tasks: { running: 2, waiting: 3 }, workers: 1, slots: 2, used: 2 };
  expect(await cluster.settle(queue.stats({ type: film, timeoutMs: 1_000 }))).toMatchObject(counts);
  const closed = worker.close();
  await cluster.world.run(1_000);
  open();
  await cluster.settle(closed);
  expect([(await cluster.settle(queue.stats())).tasks.completed, await workers()]).toEqual([5, []]);
});

it("gives every worker of the call new capabilities, and claims with the one that has the type", async () => {
  const { cluster, queue, started, run } = await startStudio();
  const worker = await cluster.settle(queue.work({ ...mail.handler(run), ...film.handler(run, { slots: 2 }) }));
  await cluster.settle(queue.create({ type: "film", needs: ["gpu"] }));
  await cluster.settle(worker.update({ capabilities: ["gpu"] }));
  await cluster.world.run(1_000);
  expect(started).toEqual(["film"]);
  for (const type of ["film", "mail"]) {
    const { id } = await cluster.settle(queue.create({ type, delayMs: 60_000 }));
    expect(await cluster.settle(worker.claim(id))).toBeNull();
  }
});

it("replaces all workers of an earlier call with the same id", async () => {
  const { cluster, queue, run, workers } = await startStudio();
  const own = { ...film.handler(run, { slots: 2 }), ...mail.handler(run, { slots: 4 }) };
  await cluster.settle(queue.work(own, { id: "w" }));
  expect(await workers()).toEqual(["w 2", "w:mail 4"]);
  await cluster.settle(queue.work(own, { id: "w" }));
  expect(await workers()).toEqual(["w 2", "w:mail 4"]);
  await cluster.settle(queue.work(film.handler(run), { id: "w" }));
  expect(await workers()).toEqual(["w 1"]);
});

it("registers no worker of the call if the root rejects one", async () => {
  const { cluster, queue, run, workers } = await startStudio();
  const other = cluster.node("b");
  await cluster.settle(other.until("SYNCHRONIZED"));
  await cluster.settle(tasks(other).work({ other: run }, { id: "w:film" }));
  const working = queue.work({ ...mail.handler(run), ...film.handler(run, { slots: 2 }) }, { id: "w" });
  await expect(cluster.settle(working)).rejects.toMatchObject({ reason: "FOREIGN_WORKER" });
  await cluster.world.run(1_000);
  expect(await workers()).toEqual(["w:film 1"]);
});

it("keeps a type's slots under startApp, and lets its handlers finish at a stop", async () => {
  const [bothRun, finish] = [gate(), gate()];
  const signals: AbortSignal[] = [];
  const transcode = async ({ signal }: { readonly signal: AbortSignal }): Promise<boolean> => {
    if (signals.push(signal) === 2) bothRun.open();
    await finish.opened;
    return signal.aborted;
  };
  const own = task("film", operation<void, boolean>());
  const handlers = { ...mail.handler(() => {}), ...own.handler(transcode, { slots: 2 }) };
  const { logger } = recorder();
  const parts = { tasks: { slots: 1 } };
  await using app = await startApp({ name: "studio", storage: "memory", tasks: handlers, parts, logger });
  for (const _ of range(3)) await app.tasks.create({ type: "film" });
  await bothRun.opened;
  const { result } = await app.tasks.create({ type: "mail" });
  await result;
  const stopped = app.stop();
  await new Promise(setImmediate);
  expect(signals.map(({ aborted }) => aborted)).toEqual([false, false]);
  finish.open();
  await stopped;
  expect(signals).toHaveLength(2);
});

it("tells each attempt, also after a redrive, how many there are and when the task was created", async () => {
  const { cluster, queue } = await startStudio();
  const seen: number[][] = [];
  const bounce = mail.handler(({ attempt, attemptsMax, createdAtMs }) => {
    seen.push([attempt, attemptsMax, createdAtMs]);
    throw new Error("no such mailbox");
  });
  await cluster.settle(queue.work(bounce));
  const { id } = await cluster.settle(queue.create({ type: "mail", delayMs: 500, retry: { maxAttempts: 2 } }));
  await cluster.world.run(5_000);
  await cluster.settle(queue.redrive(id));
  await cluster.world.run(5_000);
  const { createdMs } = await cluster.settle(queue.explain(id));
  expect(seen).toEqual([1, 2, 1, 2].map((attempt) => [attempt, 2, createdMs]));
});

it.for([0, -1, 1.5, Number.NaN, Infinity, "2", null])("rejects slots: %s at once", (slots) => {
  expect(() => film.handler(() => {}, { slots } as never)).toThrow(/slots must be/);
});

it("rejects an unknown option of a handler, and a bad type in stats", async () => {
  expect(() => film.handler(() => {}, { concurrency: 2 } as never)).toThrow(/concurrency/);
  const { queue } = await startStudio();
  await expect(queue.stats({ type: "" })).rejects.toThrow("type must be");
});
