/** An application wraps its handlers, which must not hide their waits from the lender of slots. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { actorKind, type App, fromTask, startApp } from "../../src/app.js";
import { stepTimeMs } from "../../src/base/user-context.js";
import { testApp } from "../../src/testing/index.js";
import { double } from "./shop.js";

it.for([
  ["startApp", (options: object) => startApp({ name: "shop", storage: "memory", logger: "silent", ...options })],
  ["testApp", (options: object) => testApp({ name: "shop", ...options })],
] as const)("under %s, a declared handler lends its only slot to the task that it awaits", async ([, start]) => {
  const tasks = double.handler(
    async ({ input }): Promise<number> =>
      input === 0 ? 1 : 2 * (await (await app.tasks.create(double, input - 1)).result),
    { slots: 1 },
  );
  await using app: Pick<App, "tasks"> & AsyncDisposable = await start({ tasks });
  expect(await (await app.tasks.create(double, 3)).result).toBe(8);
});

/** Starts ten parents that each await a child, and returns how long each has waited on the date. */
async function withParents(terms: object, failures = 0, slots = 10) {
  const app = await testApp({ name: "shop", logger: "silent" });
  const waitedMs: number[] = [];
  const parent = async (): Promise<void> => {
    const startMs = stepTimeMs();
    const { result } = await app.tasks.create({ type: "child", ...terms });
    await result;
    waitedMs.push(stepTimeMs() - startMs);
  };
  const child = ({ attempt }: { readonly attempt: number }): void => {
    if (attempt <= failures) throw Object.assign(new Error("bad"), { retryAfterMs: (attempt - 1) * 300 });
  };
  await app.tasks.work({ parent, child }, { slots });
  for (let count = 0; count < 10; count++)
    await app.tasks.create({ type: "parent", delayMs: 1_000, timeoutMs: 600_000, retry: { maxAttempts: 1 } });
  return { app, waitedMs };
}

it.for([
  ["delayed", { delayMs: 5_000 }, 0, 10, 5_000],
  ["retried at once", {}, 1, 10, 0],
  ["retried later", {}, 2, 10, 300],
  ["too costly for the free slot", { cost: 2 }, 0, 11, 0],
] as const)("during pass, a child that is %s gets its loan on time", async ([, terms, failures, slots, dueMs]) => {
  const { app, waitedMs } = await withParents(terms, failures, slots);
  await using _ = app;
  await app.pass(3_600_000);
  expect(waitedMs).toEqual(Array.from({ length: 10 }, () => dueMs));
});

it("during pass, a child gets its loan once its type is resumed", async () => {
  const { app, waitedMs } = await withParents({});
  await using _ = app;
  await app.tasks.pause("child");
  await app.pass(3_000);
  await app.tasks.resume("child");
  await app.pass(3_600_000);
  expect(waitedMs).toEqual(Array.from({ length: 10 }, () => 2_000));
});

it.for(["a run", "an actor"])("during pass, handlers that await a task through %s end", async (through) => {
  const invoke = { src: fromTask(double), input: 1, onDone: "done" };
  const states = { asking: { invoke }, done: { type: "final" } } as const;
  const asker = actorKind("asker", createMachine({ initial: "asking", states }));
  const ask = async (): Promise<number> => await (await app.tasks.create(double, 1)).result;
  const ingest = async ({ id }: { readonly id: string }): Promise<void> => {
    if (through === "a run") return void (await app.workflows.run([{ id: "ask" }]));
    await app.actors.of(asker).create(id);
    await app.actors.of(asker).until(id, "done");
  };
  const tasks = { ingest, ...double.handler(({ input }) => 2 * input) };
  const options = { actors: [asker], workflows: { executors: { ask } }, tasks, parts: { tasks: { slots: 2 } } };
  await using app: Awaited<ReturnType<typeof testApp>> = await testApp({ name: "shop", ...options });
  for (let count = 0; count < 6; count++) await app.tasks.create({ type: "ingest", delayMs: 1_000 });
  await app.pass(15_000);
  expect(await app.tasks.list({ type: "ingest", state: "completed" })).toHaveLength(6);
});
