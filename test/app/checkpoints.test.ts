/** The rules of `checkpoint` that do not depend on the storage. */
import { once } from "node:events";
import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { type App, snooze, startApp, type TaskContext } from "../../src/app.js";
import { wholeStore } from "../../src/coordination/store/store.js";
import { afterReading } from "../../src/base/time/late-timer.js";
import { tasks } from "../../src/services.js";
import { runningTask, testApp, type TestAppOptions } from "../../src/testing/index.js";
import { Cluster } from "../actors/cluster/kit.js";
import { dataFolder } from "../compat/stored/stored-formats.js";
import { eventually } from "../support/eventually.js";

const DAY_MS = 86_400_000;
const JOB = { type: "job", id: "j" };

async function start(job: (task: TaskContext) => unknown, parts: TestAppOptions["parts"] = {}) {
  const warnings: string[] = [];
  const ignore = (): void => {};
  const warn = ({ event = "" }: { event?: string }): void => {
    if (event.startsWith("checkpoints.")) warnings.push(event);
  };
  const logger = { debug: ignore, info: ignore, warn, error: ignore };
  return Object.assign(await testApp({ name: "shop", logger, tasks: { job }, parts }), { warnings });
}

/** Takes this long on the date of a `testApp`. */
async function elapse(app: App, delayMs: number): Promise<void> {
  await app.tasks.work({ timer: () => {} });
  const { result } = await app.tasks.create({ type: "timer", delayMs });
  await result;
}

function never(): Promise<never> {
  return new Promise(() => {});
}

async function storedKeys(app: Pick<App, "node">): Promise<number> {
  return (await wholeStore(app.node).list("ft/checkpoints/")).entries.length;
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

it("fails at once for a value that would fit into the store only without its marks", async () => {
  const errors = Array.from({ length: 20_000 }, () => new Error("a"));
  const services = { store: { keysMax: 18 } };
  await using app = await start(({ checkpoint }) => checkpoint("errors", () => errors), { services });
  await expect((await app.tasks.create(JOB)).result).rejects.toThrow("raise the store's keysMax");
  expect(app.warnings).toEqual([]);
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

it("gives back Buffers, plain bytes, and errors without their secrets", async () => {
  const { checkpoint } = runningTask();
  const response = { authorization: "Bearer x1", body: "x".repeat(5_000_000) };
  const error = Object.assign(new TypeError("no https://ada:pw@host"), { code: "E_DOWN", response });
  const bytes = [Buffer.from("hi"), new Uint8Array([1])];
  const value = await checkpoint("a", () => ({ bytes, errors: [error, new DOMException("late", "TimeoutError")] }));
  expect(value.bytes).toStrictEqual(bytes);
  expect(value.errors.map((each) => [each instanceof Error, String(each), Object.entries(each)])).toEqual([
    [true, "TypeError: no https://***@host", [["code", "E_DOWN"]]],
    [true, "TimeoutError: late", [["code", 23]]],
  ]);
});

it("replaces a lone surrogate in a checkpoint and in a result", async () => {
  const cut = "a🎉".slice(0, 2);
  await using app = await start(async ({ checkpoint }) => [cut, await checkpoint("a", () => ({ [cut]: cut }))]);
  expect(await (await app.tasks.create(JOB)).result).toEqual(["a\uFFFD", { "a\uFFFD": "a\uFFFD" }]);
});

it("delivers an error after its neighbours' work, and before their values and any new work", async () => {
  const { checkpoint } = runningTask();
  const events: string[] = [];
  const slow = checkpoint("slow", async () => {
    await nextIteration();
    await nextIteration();
    await checkpoint("inner", () => events.push("inner work"));
  });
  await Promise.all([
    slow.then(() => events.push("value")),
    checkpoint("bad", () => Promise.reject(new Error("busy"))).catch(() => events.push("error")),
    nextIteration().then(() => checkpoint("late", () => events.push("late work"))),
  ]);
  expect(events.slice(0, 2)).toEqual(["inner work", "error"]);
});

it("delivers a final error at once, and any other at an abort", async () => {
  const abort = new AbortController();
  const { checkpoint } = runningTask({ signal: abort.signal });
  void checkpoint("hung", never);
  const final = Object.assign(new Error("no"), { isFinal: true });
  await expect(checkpoint("a", () => Promise.reject(final))).rejects.toBe(final);
  const failing = checkpoint("b", () => Promise.reject(new Error("busy")));
  await nextIteration();
  abort.abort();
  await expect(failing).rejects.toThrow("busy");
});

it("settles under fake timers", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "setImmediate", "queueMicrotask"] });
  onTestFinished(() => void vi.useRealTimers());
  const { checkpoint } = runningTask();
  await expect(checkpoint("a", () => Promise.reject(new Error("busy")))).rejects.toThrow("busy");
  expect(await checkpoint("a", () => 1)).toBe(1);
});

it.for([
  { timeoutMs: 600_000, waitMs: 60_000 },
  { timeoutMs: 10_000, waitMs: 10_000 },
])("a snooze waits $waitMs ms for a slow neighbour, and stays a snooze", async ({ timeoutMs, waitMs }) => {
  await using app = await start(async ({ checkpoint }): Promise<void> => {
    const slow = checkpoint("slow", () => elapse(app, DAY_MS));
    const approval = checkpoint("approval", () => Promise.reject(snooze(DAY_MS)));
    await Promise.all([slow, approval]).finally(() => elapse(app, 5_000));
  });
  await app.tasks.create({ ...JOB, timeoutMs });
  await app.pass(waitMs + 4_900);
  expect((await app.tasks.explain("j")).state).toBe("running");
  await app.pass(200);
  expect(await app.tasks.explain("j")).toMatchObject({ state: "delayed", failures: [] });
  expect(app.warnings).toEqual(["checkpoints.unfinished"]);
});

it("a checkpoint of 90 s completes beside one that keeps snoozing", async () => {
  let renders = 0;
  await using app = await start(async ({ checkpoint }): Promise<void> => {
    const render = checkpoint("render", () => (renders++, elapse(app, 90_000)));
    await Promise.all([render, checkpoint("payment", () => Promise.reject(snooze(30_000)))]);
  });
  await app.tasks.create({ ...JOB, timeoutMs: DAY_MS });
  await app.pass(600_000);
  expect(renders).toBe(2);
});

it("warns once for a type whose handler catches an error that has waited", async () => {
  await using app = await start(async ({ checkpoint }): Promise<void> => {
    const slow = checkpoint("slow", () => elapse(app, 1_000));
    await Promise.allSettled([slow, checkpoint("bad", () => Promise.reject(new Error("busy")))]);
  });
  for (const id of ["a", "b"]) await app.tasks.create({ type: "job", id });
  await app.pass(2_000);
  expect(app.warnings).toEqual(["checkpoints.errorDelayed"]);
});

it("still times out after an error has waited", async () => {
  await using app = await start(async ({ checkpoint, signal }): Promise<void> => {
    const slow = checkpoint("slow", () => Promise.race([elapse(app, DAY_MS), once(signal, "abort")]));
    await Promise.allSettled([slow, checkpoint("bad", () => Promise.reject(new Error("busy")))]);
  });
  await app.tasks.create({ ...JOB, timeoutMs: 10_000, retry: { maxAttempts: 1 } });
  await app.pass(20_100);
  expect((await app.tasks.explain("j")).state).toBe("dead");
});

it.for([1, 2])("warns of unfinished work only if another of %i attempts follows", async (maxAttempts) => {
  await using app = await start(async ({ checkpoint }): Promise<void> => {
    void checkpoint("hung", () => elapse(app, DAY_MS));
    await checkpoint("quick", () => 1);
    throw new Error("busy");
  });
  await app.tasks.create({ ...JOB, retry: { maxAttempts } });
  await app.pass(60_000);
  expect(app.warnings).toHaveLength(maxAttempts - 1);
});

it.for([
  { fullMs: 200_000, state: "completed" },
  { fullMs: 301_000, state: "dead" },
])("tasks whose store is full for $fullMs ms end as $state, and pay once", async ({ fullMs, state }) => {
  const scan = vi.fn<() => Uint8Array>(() => new Uint8Array(500_000));
  const parts = { services: { store: { bytesMax: 1_000_000 } } };
  await using app = await start(async ({ checkpoint }) => void (await checkpoint("scan", scan)), parts);
  for (const key of "abcdef") await app.store.put(key, new Uint8Array(60_000));
  for (const id of "xyz") await app.tasks.create({ ...JOB, id });
  await app.pass(fullMs);
  expect((await app.store.health()).bytes).toBeLessThan(370_000);
  for (const key of "abcdef") await app.store.delete(key);
  await app.pass(10_000);
  expect(await app.tasks.list({ type: "job" })).toMatchObject([{ state }, { state }, { state }]);
  expect(scan).toHaveBeenCalledTimes(3);
  expect(app.warnings).toEqual(["checkpoints.storeFull"]);
});

it("caught errors wait one minute in total, and a later snooze still waits", async () => {
  let caught = 0;
  await using app = await start(async ({ checkpoint }): Promise<void> => {
    void checkpoint("upload", () => elapse(app, 100_000));
    for (; caught < 5; caught += 1) await checkpoint("poll", () => Promise.reject(new Error("busy"))).catch(() => {});
    await checkpoint("approval", () => Promise.reject(snooze(DAY_MS)));
  });
  await app.tasks.create({ ...JOB, timeoutMs: DAY_MS });
  await app.pass(61_000);
  expect(caught).toBe(5);
  await app.pass(40_000);
  expect(await app.tasks.explain("j")).toMatchObject({ state: "delayed", checkpoints: ["upload"] });
});

it("stores the running checkpoints of a handler that throws, and starts no others", async () => {
  const events: string[] = [];
  await using app = await start(async ({ checkpoint, attempt }): Promise<void> => {
    const pay = async (): Promise<void> => {
      await checkpoint("charge", () => (events.push(`charge ${attempt}`), elapse(app, 5_000)));
      await checkpoint("receipt", () => events.push(`receipt ${attempt}`));
    };
    const lookUp = async (): Promise<void> => {
      await elapse(app, 1_000);
      if (attempt === 1) throw new Error("busy");
    };
    await Promise.all([pay(), lookUp()]);
  });
  await app.tasks.create(JOB);
  await app.pass(60_000);
  expect(events).toEqual(["charge 1", "receipt 2"]);
  expect(await app.tasks.explain("j")).toMatchObject({ state: "completed", failures: [{ message: "busy" }] });
  expect(app.warnings).toEqual([]);
});

it.for([
  { isFinal: false, waitMs: 60_000 },
  { isFinal: true, waitMs: 0 },
])("a handler's error waits $waitMs ms for a checkpoint that hangs", async ({ isFinal, waitMs }) => {
  await using app = await start(async ({ checkpoint }): Promise<void> => {
    void checkpoint("slow", () => elapse(app, DAY_MS));
    await elapse(app, 1_000);
    throw Object.assign(new Error("busy"), { isFinal });
  });
  await app.tasks.create({ ...JOB, retry: { maxAttempts: 1 } });
  await app.pass(waitMs + 900);
  expect((await app.tasks.explain("j")).state).toBe("running");
  await app.pass(200);
  expect(await app.tasks.explain("j")).toMatchObject({ state: "dead", failures: [{ message: "busy" }] });
});

it("stores the running checkpoint of a claim that is failed by hand", async () => {
  await using app = await startApp({ name: "shop", storage: "memory", logger: "silent" });
  const worker = await app.tasks.work({}, { types: ["job"] });
  await app.tasks.create(JOB);
  const first = await worker.next();
  const [began, charged] = [new AbortController(), new AbortController()];
  void first.checkpoint("charge", () => (began.abort(), once(charged.signal, "abort").then(() => "first")));
  await once(began.signal, "abort");
  const failed = first.fail(new Error("busy"), { retryAfterMs: 0 });
  await new Promise<void>((resolve) => afterReading(app.node.clock, resolve));
  charged.abort();
  await failed;
  await using second = await worker.next();
  expect(await second.checkpoint("charge", () => "second")).toBe("first");
});

it("stores no stream that ends quietly at the abort in a failed handler's finally", async () => {
  await using app = await start(async ({ checkpoint, attempt }): Promise<string> => {
    const cleanUp = new AbortController();
    const stream = async (): Promise<string> => {
      if (attempt > 1) return "whole";
      await Promise.race([once(cleanUp.signal, "abort"), elapse(app, DAY_MS)]);
      return "half";
    };
    const lookUp = async (): Promise<void> => {
      await elapse(app, 1_000);
      if (attempt === 1) throw new Error("busy");
    };
    try {
      return (await Promise.all([checkpoint("text", stream), lookUp()]))[0];
    } finally {
      cleanUp.abort();
    }
  });
  const { result } = await app.tasks.create(JOB);
  await app.pass(60_000);
  expect(await result).toBe("whole");
});
