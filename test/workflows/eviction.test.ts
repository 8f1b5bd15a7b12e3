/** The default retention gives way to new runs in a full store. */
import { randomBytes } from "node:crypto";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { createMachine } from "xstate";
import { actorKind, fromWorkflow, startApp, type TaskContext } from "../../src/app.js";
import { sleep } from "../../src/base/async/sleep.js";
import { stores } from "../../src/services.js";
import { SimulatedClock, testApp } from "../../src/testing/index.js";
import { sequential, type StepDefinition, workflows, type WorkflowsOptions } from "../../src/workflows.js";
import { StoreSpace } from "../../src/workflows/state/store-space.js";
import { heldRunsOf } from "../../src/workflows/workflows.js";
import { welcome } from "../app/shop.js";
import { orchestrated, settling } from "./kit.js";

const BYTES_MAX = 500_000;
const RUN_BYTES = 20_000;
const ECHO = [{ id: "echo" }];
const sized = (bytes: number) => ({ variables: { text: randomBytes(bytes).toString("base64") } });

async function shop(options: WorkflowsOptions = {}) {
  const stage = await orchestrated(options, { store: { bytesMax: BYTES_MAX, valueBytesMax: BYTES_MAX } });
  const { world, flows, a, ended } = stage;
  const store = stores(a);
  let ballasts = 0;
  const add = async (id: string, steps: readonly StepDefinition[] = ECHO): Promise<void> => {
    await ended(await flows.start(steps, { id, ...sized(RUN_BYTES) }));
    await world.run(10);
  };
  /** Fills the store to this much beyond the limit for new runs. */
  const overfill = async (excessBytes: number): Promise<void> => {
    const { bytes } = await world.settle(store.health());
    await world.settle(store.put(`ballast/${ballasts++}`, new Uint8Array(0.8 * BYTES_MAX + excessBytes - bytes)));
  };
  const kept = async (): Promise<readonly string[]> =>
    (await flows.list({ parent: null }))
      .filter(({ endedMs }) => endedMs !== null)
      .map(({ id }) => id)
      .toSorted();
  return { ...stage, add, overfill, kept };
}

it("deletes only what a run needs: the oldest completed runs first, and no recent failure", async () => {
  const { flows, world, a, add, overfill, kept } = await shop();
  await add("failed-1", [{ id: "bad" }]);
  await add("failed-2", [{ id: "bad" }]);
  await add("done-1");
  await add("done-2");
  await overfill(100);
  await flows.create(ECHO);
  expect(await kept()).toEqual(["done-2", "failed-1", "failed-2"]);
  await add("done-3");
  await overfill(2.5 * RUN_BYTES);
  await expect(flows.create(ECHO)).rejects.toThrow("STORE_FULL");
  expect(await kept()).toEqual(["done-2", "done-3", "failed-1", "failed-2"]);
  const laterMs = a.clock.wallNow() + 7 * 86_400_000;
  using _ = vi.spyOn(a.clock, "wallNow").mockReturnValue(laterMs);
  await world.run(2_000);
  await flows.create(ECHO);
  expect(await kept()).toEqual(["failed-2"]);
});

it("gives way to a checkpoint too", async () => {
  const executors = { echo: () => randomBytes(RUN_BYTES).toString("base64") };
  const tasks = { job: ({ checkpoint }: TaskContext) => checkpoint("answer", () => "short") };
  const parts = { services: { store: { bytesMax: BYTES_MAX } } };
  await using app = await testApp({ name: "shop", logger: "silent", parts, tasks, workflows: { executors } });
  for (let count = 0; count < 30; count++) {
    await app.workflows.run(ECHO);
    await app.pass(10_000);
  }
  await app.tasks.create({ type: "job", id: "j" });
  await app.pass(10_000);
  expect((await app.tasks.get("j"))?.state).toBe("completed");
});

describe("while ended runs take half of the store, and a checkpoint finds it full", () => {
  async function halfFull() {
    const clock = new SimulatedClock();
    const settle = async <T>(work: Promise<T>): Promise<T> => {
      let isDone = false;
      const settled = work.finally(() => (isDone = true));
      await clock.runUntil(() => isDone, { withinMs: 120_000 });
      return await settled;
    };
    const executors = { echo: () => randomBytes(30_000).toString("base64") };
    const scan = async ({ checkpoint, input }: TaskContext): Promise<void> => {
      for (let page = 0; page < 10; page++) await checkpoint(`page ${page}`, () => randomBytes(100_000));
      await sleep(clock, input as number);
    };
    const parts = { services: { store: { bytesMax: 4_000_000 } } };
    const options = { name: "shop", storage: "memory", clock, logger: "silent", parts } as const;
    const app = await settle(startApp({ ...options, tasks: { scan }, workflows: { executors } }));
    for (let count = 0; count < 60; count++) await settle(app.workflows.run(ECHO));
    await clock.advance(10_000);
    const holdSpace = async (forMs: number): Promise<void> => {
      await settle(app.tasks.create({ type: "scan", input: forMs }));
      await clock.advance(5_000);
    };
    /** Runs a task that needs a quarter of the store. */
    const scanned = async (limit = {}) => {
      const beganMs = clock.now();
      const task = await settle(app.tasks.create({ type: "scan", input: 0, retry: { maxAttempts: 1 }, ...limit }));
      await settle(task.result);
      const tookMs = clock.now() - beganMs;
      return { tookMs, kept: (await settle(app.workflows.list({ limit: 100 }))).length };
    };
    return { app, settle, holdSpace, scanned };
  }

  it("no run is deleted if another task frees the space within 30 s", async () => {
    const { holdSpace, scanned } = await halfFull();
    await holdSpace(25_000);
    expect((await scanned()).kept).toBe(60);
  });

  it.each([
    [{}, 30_000],
    [{ timeoutMs: 60_000 }, 6_000],
  ])("runs give way to a task with %o after %i ms, if the other task goes on", async (limit, waitMs) => {
    const { holdSpace, scanned } = await halfFull();
    await holdSpace(7_200_000);
    const { tookMs, kept } = await scanned(limit);
    expect(kept).toBeLessThan(60);
    expect(tookMs).toBeGreaterThanOrEqual(waitMs);
    expect(tookMs).toBeLessThan(waitMs + 5_000);
  });

  it("runs give way at once if no other task has checkpoints", async () => {
    const { app, settle, scanned } = await halfFull();
    for (let key = 0; key < 20; key++) await settle(app.store.put(`ballast/${key}`, randomBytes(50_000)));
    const { tookMs, kept } = await scanned();
    expect(kept).toBeLessThan(60);
    expect(tookMs).toBeLessThan(2_000);
  });
});

it("counts a run's children, and the parts of a large new run", async () => {
  const { flows, add, overfill, kept } = await shop();
  await add("parent", [{ id: "child", workflow: ECHO, input: sized(RUN_BYTES).variables }]);
  await add("next");
  await overfill(-5_000);
  await flows.create(ECHO, sized(100_000));
  expect(await kept()).toEqual(["next"]);
});

it("deletes nothing for a run that exists, or that would still not fit", async () => {
  const { flows, add, overfill, kept } = await shop();
  await add("done");
  await overfill(100);
  await flows.start(ECHO, { id: "done", ...sized(60_000) });
  await expect(flows.create(ECHO, sized(200_000))).rejects.toThrow("STORE_FULL");
  await overfill(2 * RUN_BYTES);
  await expect(flows.create(ECHO)).rejects.toThrow("STORE_FULL");
  expect(await kept()).toEqual(["done"]);
});

it("keeps runs that an actor holds, or in which an undo has failed", async () => {
  const { flows, world, a, add, overfill, kept } = await shop();
  const stuck = sequential({ id: "echo", undo: { type: "bad", retry: { maxAttempts: 1 } } }, "bad");
  await add("stuck", stuck);
  await add("stuck-child", [{ id: "child", workflow: stuck, allowFailure: true }]);
  await add("held");
  const hold = { holder: "cart/0", cancelMode: "graceful", digest: 0 } as const;
  await world.settle(Promise.resolve(heldRunsOf(a)?.holdAgain("held", hold)));
  await add("done");
  await overfill(1.5 * RUN_BYTES);
  await expect(flows.create(ECHO)).rejects.toThrow("STORE_FULL");
  expect(await kept()).toEqual(["done", "held", "stuck", "stuck-child"]);
});

it("never shortens the user's retention, not even from a client that has the default", async () => {
  const { flows, world, b, add, overfill, kept } = await shop({ retention: { endedMax: 1_000 } });
  await add("done");
  await overfill(100);
  await expect(flows.create(ECHO)).rejects.toThrow("STORE_FULL");
  await expect(settling(world, workflows(b, { runsMax: 0 })).create(ECHO)).rejects.toThrow("STORE_FULL");
  expect(await kept()).toEqual(["done"]);
});

it("admits a burst of starts from two processes", async () => {
  const { world, a, b, add, overfill, kept } = await shop();
  for (let count = 0; count < 16; count++) await add(`done-${count}`);
  await overfill(100);
  const starts = Array.from({ length: 12 }, (_, count) =>
    workflows(count % 2 === 0 ? a : b).create(ECHO, sized(RUN_BYTES)),
  );
  await world.settle(Promise.all(starts));
  expect((await kept()).length).toBeGreaterThanOrEqual(3);
});

it.each([{ bytesMax: 20_000 }, { keysMax: 20 }])("admits actors' runs under testApp with %o", async (store) => {
  const invoke = { src: fromWorkflow(welcome), input: { name: "Ada" }, onDone: "greeted" };
  const guest = actorKind("guest", createMachine({ initial: "new", states: { new: { invoke }, greeted: {} } }));
  const hosted = { actors: [guest], workflows: { executors: { greet: () => "hello" } } };
  await using app = await testApp({ name: "shop", logger: "silent", parts: { services: { store } }, ...hosted });
  for (let count = 0; count < 25; count++) {
    await app.actors.of(guest).create(`g-${count}`);
    await app.actors.of(guest).until(`g-${count}`, "greeted");
  }
  expect((await app.workflows.list()).length).toBeLessThan(25);
});

it("rejects a burst of starts after one slow search, if the ended runs are too small", async () => {
  const { world, a, add, overfill } = await shop();
  await add("done");
  await overfill(2 * RUN_BYTES);
  const measure = vi.spyOn(StoreSpace.prototype, "sizeOf").mockImplementation(async () => {
    await sleep(world.clock, 1_500);
    return { bytes: RUN_BYTES, keys: 1 };
  });
  onTestFinished(() => measure.mockRestore());
  const starts = await world.settle(Promise.allSettled([1, 2, 3].map(() => workflows(a).create(ECHO))));
  expect(starts.map(({ status }) => status)).toEqual(["rejected", "rejected", "rejected"]);
  expect(measure).toHaveBeenCalledTimes(1);
});

it("workflows that keep failing are rejected one after the other, and a healthy one goes on", async () => {
  const { flows, ended, a, world } = await shop();
  const run = async (name: string, type: string) =>
    ended(await flows.start({ name, steps: [{ id: type }] }, sized(4_000)));
  const failUntilRejected = async (name: string): Promise<void> => {
    for (let count = 0; count < 200; count++) await run(name, "bad");
  };
  await expect(failUntilRejected("sync")).rejects.toThrow("STORE_FULL");
  for (let count = 0; count < 30; count++) expect((await run("ship", "echo")).status).toBe("completed");
  await expect(run("sync", "bad")).rejects.toThrow("STORE_FULL");
  await expect(failUntilRejected("mail")).rejects.toThrow("STORE_FULL");
  expect((await run("ship", "echo")).status).toBe("completed");
  expect((await world.settle(stores(a).health())).bytes).toBeLessThan(0.92 * BYTES_MAX);
});
