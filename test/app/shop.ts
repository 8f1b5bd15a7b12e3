/** One small application, which the tests run unchanged in every set-up. */
import { expect } from "vitest";
import { assign, createMachine } from "xstate";
import { actorKind, type App, type AppOptions, operation, startApp, stepType, task, workflow } from "../../src/app.js";
import type { Logger } from "../../src/tree/node/options/options.js";

export const counter = actorKind(
  "counter",
  createMachine({
    context: { count: 0 },
    on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
  }),
);
export const double = task("double", operation<number, number>());
const greet = stepType("greet", operation<string, string>());
export const welcome = workflow("welcome", operation<{ name: string }, { text: string }>())
  .step("hello", greet, ({ variable }) => ({ input: variable("name") }))
  .returns(({ resultOf }) => ({ text: resultOf("hello") }));

export type SetUp = Omit<AppOptions, "name" | "schedules"> & { readonly name?: string };

export function startShop(setUp: SetUp): Promise<App> {
  return startApp({
    name: "shop",
    actors: [counter],
    tasks: { ...double.handler(({ input }) => 2 * input) },
    workflows: { definitions: [welcome], executors: { ...greet.implement(({ input }) => `hello ${input}`) } },
    schedules: {
      nightly: { cron: "0 2 * * *", task: double, input: 4 },
      weekly: { cron: "0 3 * * 1", workflow: welcome, variables: { name: "Ann" } },
    },
    ...setUp,
  });
}

/** Uses every service. `visit` counts the calls on this storage, from 1. */
export async function useShop(app: App, visit: number): Promise<void> {
  const counters = app.actors.of(counter);
  if (visit === 1) await counters.create("c");
  expect((await counters.send("c", { type: "add" })).context).toEqual({ count: visit });
  expect(await (await app.tasks.create(double, 21)).result).toBe(42);
  expect((await app.workflows.of(welcome).run({ name: "Ada" })).output).toEqual({ text: "hello Ada" });
  expect(await app.tasks.result(await app.schedules.runNow("nightly"))).toBe(8);
  expect((await app.workflows.result(await app.schedules.runNow("weekly"))).output).toEqual({ text: "hello Ann" });
  await (await app.locks.acquire("till")).release();
  await app.store.put(`visits/${visit}`, visit);
  expect((await app.store.get("visits/1"))?.value).toBe(1);
  expect(app.health).toMatchObject({ live: true, ready: true });
}

export interface Warning {
  readonly event?: string;
  readonly message: string;
}

/** A logger that keeps warnings and errors. */
export function recorder(): { readonly logger: Logger; readonly warnings: readonly Warning[] } {
  const warnings: Warning[] = [];
  const keep = (fields: object, message: string): void => void warnings.push({ ...fields, message });
  return { logger: { debug: () => {}, info: () => {}, warn: keep, error: keep }, warnings };
}

/** Runs the shop twice on one storage. The second run must find the data of the first. Returns the warnings. */
export async function runShopTwice(setUp: SetUp): Promise<readonly Warning[]> {
  const { logger, warnings } = recorder();
  for (const visit of [1, 2]) {
    // With the default, a busy machine causes true warnings of a stall. More slows the first start on JetStream.
    await using app = await startShop({ failoverMs: 60_000, ...setUp, logger });
    await useShop(app, visit);
    expect(app.isRoot).toBe(true);
  }
  return warnings;
}

export function failureOf(starting: Promise<App>): Promise<unknown> {
  return starting.then(
    (app) => app.stop().then(() => "it started"),
    (error: unknown) => error,
  );
}
