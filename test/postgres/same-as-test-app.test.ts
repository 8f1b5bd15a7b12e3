/**
 * The same scenarios under `testApp`, and on PostgreSQL in real time. Under `testApp` each also runs with hours as its
 * unit, which a timer on the wrong clock does not survive.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Pool } from "pg";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { setup } from "xstate";
import {
  actorKind,
  type App,
  enqueueTask,
  fromTask,
  fromWorkflow,
  operation,
  startApp,
  stepType,
  task,
  workflow,
} from "../../src/app.js";
import type { SqlSession } from "../../src/base/postgres/session.js";
import { testApp } from "../../src/testing/index.js";
import { recorder } from "../app/shop.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { optionsOf, SCENARIOS, underTestApp } from "../testing/scenarios/all.js";
import { LONG_UNIT_MS, type Observer, type Scenario, SHORT_UNIT_MS } from "../testing/scenarios/scenario.js";

let postgres: Awaited<ReturnType<typeof startPostgres>>;

beforeAll(async () => {
  postgres = await startPostgres(await findPostgres());
  return () => postgres[Symbol.asyncDispose]();
});

describe("with short durations", () => {
  const compared = SCENARIOS.filter(({ units }) => units !== "long");
  const apps: App[] = [];
  const observers = new Map<Scenario, Promise<Observer>>();

  async function startTogether(scenarios: readonly Scenario[], schema: string): Promise<void> {
    const stage = {
      get app() {
        return app;
      },
      unit: SHORT_UNIT_MS,
      nowMs: Date.now,
      elapse: (units: number) => sleep(units * SHORT_UNIT_MS),
    };
    const setups = new Map(scenarios.map((scenario) => [scenario, scenario.setUp(stage)]));
    const options = optionsOf([...setups.values()], scenarios[0]?.settings?.(SHORT_UNIT_MS));
    const app: App = await startApp({ ...options, name: schema, schema, storage: postgres.connectionString });
    apps.push(app);
    for (const [scenario, { start }] of setups) {
      const started = start();
      // The scenario's own test reports a failure.
      started.catch(() => {});
      observers.set(scenario, started);
    }
  }

  beforeAll(async () => {
    const alone = compared.filter(({ settings }) => settings !== undefined);
    const groups = [compared.filter((scenario) => !alone.includes(scenario)), ...alone.map((scenario) => [scenario])];
    for (const [number, group] of groups.entries()) await startTogether(group, `group${number}`);
  });

  afterAll(() => Promise.all(apps.map((app) => app.stop())));

  it.each(compared)("$name", async (scenario) => {
    const observe = await (observers.get(scenario) as Promise<Observer>);
    await expect.poll(observe, { interval: 100 }).toEqual(scenario.expected);
    expect(await underTestApp(scenario, SHORT_UNIT_MS)).toEqual(await observe());
  });
});

describe("with long durations", () => {
  it.each(SCENARIOS.filter(({ units }) => units !== "short"))("$name", async (scenario) => {
    expect(await underTestApp(scenario, LONG_UNIT_MS)).toEqual(scenario.expected);
  });
});

const charge = task("charge", operation<void, void>(), { retry: { maxAttempts: 3, initialDelayMs: 50 } });
const email = task("email", operation<string, void>());
const reserve = stepType("reserve", operation<void, void>());
const release = stepType("release", operation<void, void>());
const ship = stepType("ship", operation<void, void>());
const shipping = workflow("shipping", operation<Record<string, never>, void>())
  .step("reserve", reserve, { undo: release })
  .sleep("coolOff", 100, { dependencies: ["reserve"] })
  .step("ship", ship, { dependencies: ["coolOff"] })
  .build();

const machine = setup({ actors: { charge: fromTask(charge), ship: fromWorkflow(shipping) } }).createMachine({
  initial: "cart",
  states: {
    cart: { on: { order: "waiting" } },
    waiting: { after: { 100: "charging" }, on: { order: "doubled" } },
    charging: { invoke: { src: "charge", onDone: "shipping" } },
    shipping: { invoke: { src: "ship", input: {}, onError: "failed" } },
    failed: { type: "final", entry: enqueueTask(email, "sorry", { id: "apology", delayMs: 100 }) },
    doubled: {},
  },
});
const order = actorKind("order", machine, { history: { keepMs: 86_400_000 } });

function shop() {
  const effects: string[] = [];
  const executors = {
    reserve: () => void effects.push("reserve"),
    release: () => void effects.push("release"),
    ship: () => Promise.reject(new Error("sold out")),
  };
  const tasks = {
    ...charge.handler(({ attempt }) => {
      effects.push(`charge ${attempt}`);
      if (attempt < 3) throw new Error("the bank is down");
    }),
    ...email.handler(({ input }) => void effects.push(`email ${input}`)),
  };
  return {
    effects,
    options: { name: "shop", actors: [order], tasks, workflows: { executors }, logger: recorder().logger },
  };
}

async function place(app: App, transaction: SqlSession): Promise<void> {
  const orders = app.actors.of(order);
  await orders.create("o-1", undefined, { transaction });
  for (const id of ["o-1", "o-1", "missing"])
    await orders.post(id, { type: "order" }, { transaction, idempotencyKey: "k" });
}

async function resultsOf(app: App) {
  const orders = app.actors.of(order);
  return {
    steps: (await orders.history("o-1")).map(({ revision, source, value }) => [revision, source, value]),
    deadLetters: (await orders.deadLetters()).map(({ reason }) => reason),
    tasks: (await app.tasks.list()).map(({ type, state }) => [type, state]),
    runs: (await app.workflows.list()).map(({ name, status, undo }) => [name, status, undo]),
  };
}

it("gives the same results for an order that starts in a transaction", async () => {
  const [inMemory, real] = [shop(), shop()];
  await using tested = await testApp(inMemory.options);
  await place(tested, { query: () => Promise.reject(new Error("not used")) });
  await tested.pass(60_000);
  expect(inMemory.effects).toEqual(["charge 1", "charge 2", "charge 3", "reserve", "release", "email sorry"]);

  const pool = new Pool({ connectionString: postgres.connectionString }).on("error", () => {});
  await using _ = { [Symbol.asyncDispose]: () => pool.end() };
  await using app = await startApp({ ...real.options, storage: pool });
  const client = await pool.connect();
  await client.query("begin");
  await place(app, client);
  await client.query("commit");
  client.release();
  await expect.poll(() => resultsOf(app)).toEqual(await resultsOf(tested));
  expect(real.effects).toEqual(inMemory.effects);
});
