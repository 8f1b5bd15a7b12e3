/** `eventTimeMs` and the option `create` in a test. */
import { expect, it } from "vitest";
import { assign, createMachine } from "xstate";
import { actorKind, eventTimeMs, fromTask, liveKind, operation, sendToActor, stepTimeMs, task } from "../../src/app.js";
import { testActor, testApp } from "../../src/testing/index.js";
import { recorder } from "../app/shop.js";

const HOUR = 3_600_000;
const transaction = { query: () => Promise.reject(new Error("a test has no database")) };
const work = task("work", operation<void, void>());

it("eventTimeMs is the time of a timer, a post and a result that a paused actor applies late", async () => {
  let isBroken = true;
  const note = assign(({ context }) => ({ agesMs: [...context["agesMs"], stepTimeMs() - eventTimeMs()] }));
  const config = {
    context: { agesMs: [] },
    invoke: { src: fromTask(work, { delayMs: 2 * HOUR }), onDone: { actions: note } },
    after: { [HOUR]: { actions: note } },
    on: { note: { actions: note }, pause: { guard: () => (isBroken ? JSON.parse("") : false) } },
  };
  const kind = actorKind("clerk", createMachine(config as never), { retry: { maxAttempts: 1 } });
  await using app = await testApp({
    name: "shop",
    actors: [kind],
    tasks: work.handler(() => {}),
    logger: recorder().logger,
  });
  const clerks = app.actors.of(kind);
  await clerks.post("c", { type: "pause" }, { transaction, create: {} });
  await app.pass(3 * HOUR);
  await clerks.post("c", { type: "note" }, { transaction });
  await app.pass(HOUR);
  isBroken = false;
  await clerks.resume("c");
  const { context } = await clerks.send("c", { type: "note" });
  expect(context["agesMs"]).toEqual([3 * HOUR, 2 * HOUR, HOUR, 0]);
});

it("eventTimeMs is the same in the model and in the hosted actor", async () => {
  const note = assign({ atMs: () => eventTimeMs() });
  const states = { open: { after: { [HOUR]: "shut" }, on: { shut: "shut" } }, shut: { entry: note } };
  const door = actorKind("door", createMachine({ context: { atMs: 0 }, initial: "open", states } as never));
  expect(await testActor(door)).toMatchObject({ unreached: [] });
});

it("a live actor and a post create their receivers, and a posted creation is found at once", async () => {
  const states = { open: { on: { pay: "paid" } }, paid: {} };
  const order = actorKind("order", createMachine({ context: ({ input }) => ({ input }), initial: "open", states }));
  const pay = { type: "pay" };
  const till = liveKind("till", createMachine({ entry: sendToActor(order, "live", pay, { create: { input: 1 } }) }));
  await using app = await testApp({ name: "shop", actors: [order] });
  const orders = app.actors.of(order);
  await app.live.of(till).start("t");
  await orders.post("posted", pay, { transaction, create: { input: 2 } });
  expect(await orders.get("posted")).toMatchObject({ value: "paid", context: { input: 2 } });
  await app.pass(0);
  expect(await orders.get("live")).toMatchObject({ value: "paid", context: { input: 1 } });
  await expect(orders.create("o", 3, { transaction, create: {} } as never)).rejects.toThrow("create");
});
