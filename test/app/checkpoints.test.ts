/** The rules of `checkpoint` that do not depend on the storage. */
import { once } from "node:events";
import { expect, it, vi } from "vitest";
import { type App, snooze, startApp, type TaskContext } from "../../src/app.js";
import { tasks } from "../../src/services.js";
import { runningTask, testApp, type TestAppOptions } from "../../src/testing/index.js";
import { Cluster } from "../actors/cluster/kit.js";
import { dataFolder } from "../compat/stored-formats.js";
import { eventually } from "../support/eventually.js";

const DAY_MS = 86_400_000;
const JOB = { type: "job", id: "j" };

function start(job: (task: TaskContext) => unknown, parts: TestAppOptions["parts"] = {}) {
  return testApp({ name: "shop", logger: "silent", tasks: { job }, parts });
}

async function storedKeys(app: Pick<App, "store">): Promise<number> {
  return (await app.store.list("ft/checkpoints/")).entries.length;
}

it("frees a name after an error, and rejects any other second use", async () => {
  const { checkpoint } = runningTask();
  await expect(checkpoint("a", () => Promise.reject(new Error("busy")))).rejects.toThrow("busy");
  const first = checkpoint("a", () => [1, undefined]);
  await expect(checkpoint("a", () => 2)).rejects.toMatchObject({ code: "DUPLICATE_CHECKPOINT", isFinal: true });
  expect(await first).toEqual([1, null]);
  await expect(checkpoint("a", () => 3)).rejects.toMatchObject({ code: "DUPLICATE_CHECKPOINT" });
  await expect(checkpoint("", () => 3)).rejects.toMatchObject({ code: "INVALID_OPTION" });
});

it("rejects an unsendable value, one over 4 MiB, and more than 32 MiB in a task", async () => {
  const { checkpoint } = runningTask();
  const invalid = { code: "INVALID_CHECKPOINT", isFinal: true };
  await expect(checkpoint("map", () => new Map())).rejects.toMatchObject(invalid);
  await expect(checkpoint("large", () => "é".repeat(2_100_000))).rejects.toMatchObject(invalid);
  for (let part = 0; part < 8; part += 1) await checkpoint(`${part}`, () => new Uint8Array(4_190_000));
  await expect(checkpoint("last", () => new Uint8Array(100_000))).rejects.toMatchObject(invalid);
});

it("stores nothing that returns after an abort, and starts nothing then", async () => {
  const later = vi.fn<() => void>();
  await using app = await start(async ({ checkpoint, signal }) => {
    await checkpoint("whole", () => 1);
    const aborted = once(signal, "abort");
    await checkpoint("partial", () => Promise.all([app.tasks.cancel("j"), aborted]).then(() => 2)).catch(() => {});
    await checkpoint("later", later);
  });
  await expect((await app.tasks.create(JOB)).result).rejects.toThrow("cancelled");
  await eventually(async () => expect((await app.tasks.stats()).used).toBe(0));
  expect((await app.tasks.explain("j")).checkpoints).toEqual(["whole"]);
  expect(later).not.toHaveBeenCalled();
});

it("rejects a checkpoint after its handler has ended", async () => {
  let ended = runningTask<unknown>();
  await using app = await start((task) => void (ended = task));
  await (
    await app.tasks.create(JOB)
  ).result;
  await expect(ended.checkpoint("late", () => 1)).rejects.toThrow("has ended");
});

it("keeps checkpoints through snoozes and for a dead task, and sweeps them after its retention", async () => {
  const draft = vi.fn<() => void>();
  let looks = 0;
  await using app = await start(async ({ checkpoint }) => {
    await checkpoint("draft", draft);
    looks += 1;
    throw looks < 3 ? snooze(DAY_MS) : new Error("rejected");
  });
  await app.tasks.create(JOB);
  await app.pass(5 * DAY_MS);
  expect(await app.tasks.explain("j")).toMatchObject({ state: "dead", checkpoints: ["draft"] });
  expect(draft).toHaveBeenCalledOnce();
  await app.pass(5 * DAY_MS);
  await eventually(async () => expect(await storedKeys(app)).toBe(0));
});

it.for([{ bytesMax: 1_000_000 }, { keysMax: 40 }])("leaves space for other work in a store with %j", async (store) => {
  await using app = await start(
    async ({ checkpoint }) => {
      for (let page = 0; ; page += 1) await checkpoint(`${page}`, () => new Uint8Array(170_000));
    },
    { services: { store } },
  );
  await expect((await app.tasks.create(JOB)).result).rejects.toThrow(`raise the store's ${Object.keys(store)[0]}`);
  const { failures, checkpoints = [] } = await app.tasks.explain("j");
  expect(failures).toMatchObject([{ code: "INVALID_CHECKPOINT" }]);
  expect(await storedKeys(app)).toBe(1 + 5 * checkpoints.length);
  for (const key of "abcd") await app.store.put(key, new Uint8Array(60_000));
});

it("hands a task over between checkpoints at a stop, also if its handler swallows the error", async () => {
  await using data = await dataFolder();
  const pages: number[] = [];
  const job = async ({ checkpoint, attempt }: TaskContext) => {
    await checkpoint("first", async () => {
      void old.stop();
      await eventually(async () => expect(await old.tasks.workers()).toEqual([]));
      pages.push(1);
    });
    return [attempt, await checkpoint("second", () => pages.push(2)).catch(() => "partial")];
  };
  const options = { name: "shop", storage: `file:${data.path}`, logger: "silent", tasks: { job } } as const;
  await using old: App = await startApp(options);
  await old.tasks.create(JOB);
  await old.ended;
  expect(pages).toEqual([1]);
  await using app = await startApp(options);
  expect([await app.tasks.result("j"), pages]).toEqual([
    [1, 2],
    [1, 2],
  ]);
});

it("finishes a task that crashes more often than interruptionsMax, if each attempt advances", async () => {
  const cluster = new Cluster();
  const { result } = await cluster.settle(tasks(cluster.client()).create(JOB));
  for (let life = 0; life <= 8; life += 1) {
    const worker = await cluster.settle(tasks(cluster.node(`w${life}`)).work({}, { types: ["job"] }));
    const claim = await cluster.settle(worker.next());
    await cluster.settle(claim.checkpoint(`page ${life}`, () => life));
    if (life < 8) cluster.world.kill(`w${life}`);
    else await cluster.settle(claim.complete(await claim.checkpoint("page 3", () => -1)));
  }
  expect(await cluster.settle(result)).toBe(3);
});
