/** What an application does with stored data after a deploy has added or removed an option. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { actorKind, type App, type AppOptions, startApp } from "../../src/app.js";
import { eventually } from "../support/eventually.js";
import { findings } from "../support/findings.js";
import { double, recorder } from "./shop.js";
import { shopOn } from "./storages.js";

const machine = createMachine({ initial: "open", states: { open: { on: { end: "over" } }, over: { type: "final" } } });
const order = actorKind("order", machine);
const schedules = { nightly: { cron: "0 2 * * *", task: { type: double.name, input: 4 } } };

async function deploy(options: AppOptions) {
  const { logger, warnings } = recorder();
  const app = await startApp({ ...options, logger });
  const logged = (name: string) => warnings.filter(({ event }) => event === name);
  return { app, logged, orders: app.actors.of(order), [Symbol.asyncDispose]: () => app.stop() };
}

it.each([
  ["a folder", {}, 0],
  ["PostgreSQL", {}, 0],
  ["a folder", { keepAfterDelete: true }, 1],
] as const)("on %s, after history %o is turned off, a deletion leaves %i entries", async (storage, history, left) => {
  const shop = await shopOn(storage);
  const recording = { ...shop, actors: [actorKind("order", machine, { history })] };
  await using first = await deploy(recording);
  for (const id of ["deleted", "kept"]) await first.orders.create(id);
  await first.app.stop();
  await using second = await deploy({ ...shop, actors: [order] });
  await second.orders.delete("deleted");
  await second.app.stop();
  await using third = await deploy({
    ...shop,
    actors: [actorKind("order", machine, { history: { keepAfterDelete: true } })],
  });
  expect(await third.orders.history("deleted")).toHaveLength(left);
  expect(await third.orders.history("kept")).toHaveLength(1);
});

it.each(["a folder", "PostgreSQL"] as const)(
  "on %s, deletes the actors that finished before doneMs was set",
  async (storage) => {
    const shop = await shopOn(storage);
    await using first = await deploy({ ...shop, actors: [order] });
    for (const id of ["a", "b", "c"]) await first.orders.create(id);
    for (const id of ["a", "b"]) await first.orders.send(id, { type: "end" });
    expect(await first.orders.delete("c")).toBe(true);
    await first.app.stop();
    await using second = await deploy({ ...shop, actors: [actorKind("order", machine, { retention: { doneMs: 1 } })] });
    await eventually(async () => expect(await second.orders.list()).toEqual([]));
  },
);

const nextOf = async ({ app }: { app: App }) => (await app.schedules.get("nightly"))?.nextMs;

it("stops a schedule that was deleted with the whole option, until it is declared", async () => {
  const shop = await shopOn("a folder");
  await (await deploy({ ...shop, schedules })).app.stop();
  await using next = await deploy(shop);
  expect(await nextOf(next)).toBeNull();
  expect(JSON.stringify(await findings(next.app.node, "schedules"))).not.toContain("nightly");
  await next.app.schedules.declare("nightly", schedules.nightly);
  await next.app.stop();
  await using last = await deploy(shop);
  expect(await nextOf(last)).toEqual(expect.any(Number));
});

it("stops such a schedule only when the last replica that lists it has gone", async () => {
  const shop = await shopOn("PostgreSQL");
  await using old = await deploy({ ...shop, schedules });
  await using next = await deploy(shop);
  expect(await nextOf(next)).toEqual(expect.any(Number));
  await old.app.stop();
  await eventually(async () => expect(await nextOf(next)).toBeNull());
});
