/** A search of the log for an actor's id finds the failures of the work that the actor waits for. */
import { expect, onTestFinished, test, vi } from "vitest";
import { setup } from "xstate";
import {
  actorKind,
  type AppOptions,
  fromTask,
  fromWorkflow,
  HandlerError,
  operation,
  startApp,
  stepType,
  task,
  workflow,
} from "../../../src/app.js";
import { PATIENCE_MS } from "../../support/patience.js";

const geocode = task("geocode", operation<object, void>());
const transfer = stepType("transfer", operation<void, void>());
const payment = workflow("payment", operation<void, void>()).step("transfer", transfer).build();
const payout = workflow("payout", operation<object, void>()).step("payment", payment).build();
const order = actorKind(
  "order",
  setup({ actors: { geocode: fromTask(geocode), payout: fromWorkflow(payout) } }).createMachine({
    initial: "locating",
    states: {
      locating: { invoke: { src: "geocode", input: {}, onError: "paying" } },
      paying: { invoke: { src: "payout", input: {}, onError: "failed" } },
      failed: {},
    },
  }),
);

function fail(): Promise<never> {
  return Promise.reject(new HandlerError("DECLINED", { retryable: false }));
}

/** A child run's failure is logged once its top run has been read, so it can follow the failure of its parent. */
async function failOrders(ids: readonly string[], options: Partial<AppOptions>): Promise<void> {
  const app = await startApp({
    name: "shop",
    storage: "memory",
    actors: [order],
    tasks: geocode.handler(fail),
    workflows: { definitions: [payout, payment], executors: transfer.implement(fail) },
    ...options,
  });
  onTestFinished(() => app[Symbol.asyncDispose]());
  for (const id of ids) {
    await app.actors.of(order).create(id);
    await app.actors.of(order).until(id, "failed", { timeoutMs: PATIENCE_MS });
  }
}

test("a logger gets the actor with the failure of its task, and of the steps of its run and of a child run", async () => {
  const warn = vi.fn<(fields: object) => void>();
  await failOrders(["o-1"], { logger: { debug() {}, info() {}, warn, error: warn } });
  const actor = { kind: "order", id: "o-1" };
  const logged = () => warn.mock.calls.map(([fields]) => fields);
  await expect.poll(logged).toHaveLength(3);
  expect(logged()).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ event: "task.failed", actor }),
      expect.objectContaining({ event: "step.failed", stepId: "transfer", actor }),
      expect.objectContaining({ event: "step.failed", stepId: "payment", actor }),
    ]),
  );
});

test("the default warnings name each actor, although their failures are alike", async () => {
  const emit = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emit.mockRestore());
  await failOrders(["o-1", "o-2"], {});
  for (const id of ["o-1", "o-2"]) {
    const found = () => emit.mock.calls.map(([line]) => String(line)).filter((line) => line.includes(id));
    await expect.poll(found).toHaveLength(3);
    expect(found().toSorted()).toMatchObject(
      [/^attempt 1 of task/, /^step payment/, /^step transfer/].map((text) => expect.stringMatching(text)),
    );
  }
});

test("the default warnings name the actor of a task and of a step that ignore their signals", async () => {
  const emit = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emit.mockRestore());
  const hang = (): Promise<never> => new Promise(() => {});
  const slow = workflow("slow", operation<object, void>()).step("transfer", transfer, { timeoutMs: 1 }).build();
  const machine = setup({
    actors: { geocode: fromTask(geocode, { timeoutMs: 1 }), slow: fromWorkflow(slow) },
  }).createMachine({
    invoke: [
      { src: "geocode", input: {}, onError: {} },
      { src: "slow", input: {}, onError: {} },
    ],
  });
  const parcel = actorKind("parcel", machine);
  await using app = await startApp({
    name: "shop",
    storage: "memory",
    shutdownTimeoutMs: 1_000,
    actors: [parcel],
    tasks: geocode.handler(hang),
    workflows: { definitions: [slow], executors: transfer.implement(hang) },
  });
  await app.actors.of(parcel).create("p-1");
  const lines = (): string[] => emit.mock.calls.map(([line]) => String(line));
  for (const kind of ["task", "step"])
    await expect.poll(lines).toContainEqual(expect.stringMatching(`^the handler of ${kind} .*abandoned.*id p-1`));
});
