/** The checks of an application's overview. */
import { expect, test, vi } from "vitest";
import { createMachine, setup } from "xstate";
import { actors, memoryActors } from "../../../src/actors.js";
import {
  actorKind,
  type App,
  fromTask,
  fromWorkflow,
  operation,
  stepType,
  task,
  workflow as declare,
} from "../../../src/app.js";
import type { Endpoint } from "../../../src/node-api/node.js";
import { LIMIT_MAX } from "../../../src/operations/observe/params.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { schedules } from "../../../src/services.js";
import { testApp } from "../../../src/testing/index.js";
import { sequential, workflows } from "../../../src/workflows.js";
import { storeState } from "../../../src/workflows/state/store-state.js";
import { recorder } from "../../app/shop.js";
import { hostedTree } from "../../coordination/kit.js";

const DAY_MS = 86_400_000;
const SECRET = "hunter2";

function startShop(refund: () => unknown = () => {}): Promise<App> {
  const executors = { pay: () => SECRET, ship: () => Promise.reject(new Error(SECRET)), refund };
  return testApp({ name: "shop", logger: recorder().logger, workflows: { executors } });
}

const ONCE = { retry: { maxAttempts: 1 } };
const SHIP = { id: "ship", input: SECRET, ...ONCE };
const SAGA = sequential({ id: "pay", undo: { type: "refund", ...ONCE } }, SHIP);

async function concernsAt(node: Endpoint): Promise<readonly string[]> {
  return (await new Observer(node).read("attention", {})).map(({ state, text }) => `${state}: ${text}`);
}

function skip({ node: { clock } }: App, ms: number): void {
  const laterMs = clock.wallNow() + ms;
  vi.spyOn(clock, "wallNow").mockReturnValue(laterMs);
}

const concernsOf = ({ node }: App): Promise<readonly string[]> => concernsAt(node);

test("a saga that was undone needs no attention", async () => {
  await using app = await startShop();
  await expect(app.workflows.run(SAGA)).rejects.toThrow(SECRET);
  expect(await concernsOf(app)).toEqual([]);
});

test("a failed run counts once, also with its child, and for a week", async () => {
  await using app = await startShop();
  const steps = [{ id: "child", workflow: { name: "ship", steps: [SHIP] } }];
  await expect(app.workflows.run(steps)).rejects.toThrow(SECRET);
  skip(app, 6 * DAY_MS);
  expect(await concernsOf(app)).toEqual(["failed: 1 failed workflow run"]);
  skip(app, 2 * DAY_MS);
  expect(await concernsOf(app)).toEqual([]);
});

test("a failed undo counts until it is retried, however old it is", async () => {
  await using app = await startShop(vi.fn().mockRejectedValueOnce(new Error(SECRET)));
  await expect(app.workflows.run(SAGA, { id: "order-1" })).rejects.toThrow(SECRET);
  expect(await concernsOf(app)).toEqual(["failed: 1 failed undo"]);
  skip(app, 8 * DAY_MS);
  expect(await concernsOf(app)).toEqual(["failed: 1 failed undo"]);
  await app.workflows.retryUndo("order-1");
  await expect.poll(() => concernsOf(app)).toEqual([]);
});

test("a held run counts until it is resumed", async () => {
  await using app = await startShop();
  const id = await app.workflows.start([{ id: "wait", signal: "go" }]);
  await app.workflows.pause(id);
  expect(await concernsOf(app)).toEqual(["paused: 1 held workflow run"]);
  await app.workflows.resume(id);
  expect(await concernsOf(app)).toEqual([]);
});

test("only the runs that lack an executor are loaded from the store", async () => {
  await using app = await startShop();
  await app.workflows.start([{ id: "wait", signal: "go" }]);
  await app.workflows.start([{ id: "pack" }], { id: "stuck" });
  await expect.poll(() => concernsOf(app)).toEqual([expect.stringContaining("the executor pack")]);
  const state = storeState(app.node);
  const load = vi.spyOn(state, "load");
  await state.list({ step: { status: "unrunnable" } });
  expect(load.mock.calls.map(([id]) => id)).toEqual(["stuck"]);
});

test("many schedules, and a tick that waits for its turn, need no attention", async () => {
  await using app = await testApp({ name: "shop", logger: recorder().logger, workflows: {} });
  const yearly = { cron: "0 6 1 1 *", task: { type: "report" } };
  await Promise.all(Array.from({ length: LIMIT_MAX + 1 }, (_, each) => app.schedules.declare(`r-${each}`, yearly)));
  const workflow = { name: "approval", steps: [{ id: "wait", signal: "go" }] };
  await app.schedules.declare("approval", { everyMs: 10_000, overlap: "queue", workflow });
  await app.pass(25_000);
  expect((await app.schedules.get("approval"))?.problem).toContain("waits for");
  expect(await concernsOf(app)).toEqual([]);
});

test("the blocked schedules are listed as they are counted", async () => {
  const { world, a, b } = await hostedTree();
  await world.settle(workflows(a).define({ name: "bill", steps: [{ id: "wait", signal: "go" }] }));
  const ofA = schedules(a, { workflows: workflows(a) });
  const names = Array.from({ length: 60 }, (_, each) => `bill-${100 + each}`);
  for (const name of [...names, "held"]) await world.settle(ofA.declare(name, { everyMs: DAY_MS, workflow: "bill" }));
  await world.settle(ofA.declare("a-report", { everyMs: DAY_MS, task: { type: "report" } }));
  await world.settle(ofA.pause("held"));
  await world.settle(a.stop());
  const observer = new Observer(b);
  const lists = [];
  for (const { text, link } of await world.settle(observer.read("attention", {}))) {
    const { items, total, hasMore } = await world.settle(observer.read("schedules", { ...link[2], limit: 55 }));
    lists.push([text, total, hasMore, items.map(({ name }) => name)]);
  }
  expect(lists).toEqual([
    ["60 blocked schedules", 60, true, names.slice(0, 55)],
    ["1 paused schedule", 1, false, ["held"]],
  ]);
});

test("the tasks that no worker can run are listed as they are counted", async () => {
  await using app = await testApp({ name: "shop", logger: recorder().logger, tasks: { mail: () => {} } });
  await app.tasks.pause("mail");
  for (const type of ["mail", "fax", "fax", "telex"]) await app.tasks.create({ type });
  const observer = new Observer(app.node);
  const [concern] = await observer.read("attention", {});
  const { items } = await observer.read("queues", { ...concern?.link[2] });
  expect(concern?.text).toBe("3 unrunnable tasks");
  expect(items.map(({ type, waiting }) => `${waiting} ${type}`)).toEqual(["2 fax", "1 telex"]);
});

test("a queue whose first task has waited for over a minute is named with its cause", async () => {
  const tasks = { mail: () => {}, fax: () => {} };
  await using app = await testApp({ name: "shop", logger: recorder().logger, tasks });
  const rateLimit = { key: "smtp", max: 1, perMs: 600_000 };
  for (const priority of [0, 0, 1]) await app.tasks.create({ type: "mail", rateLimit, priority });
  await app.tasks.create({ type: "fax", delayMs: DAY_MS });
  await app.pass(59_000);
  expect(await concernsOf(app)).toEqual([]);
  await app.pass(121_000);
  expect(await new Observer(app.node).read("attention", {})).toMatchObject([
    {
      state: "slow",
      text: "Tasks of type mail have waited for 3 min: the rate limit smtp allows 1 start in 10 min: 2 tasks wait for it",
      link: ["tasks", "", { type: "mail" }],
    },
  ]);
  await app.pass(1_200_000);
  expect(await concernsOf(app)).toEqual([]);
});

test("an old, short queue is found among many longer ones", async () => {
  const types = Array.from({ length: 1_001 }, (_, each) => `type-${each}`);
  await using app = await testApp({ name: "shop", logger: recorder().logger, tasks: { mail: () => {} } });
  const mail = { type: "mail", rateLimit: { key: "smtp", max: 1, perMs: DAY_MS } };
  await Promise.all([app.tasks.create(mail), app.tasks.create(mail)]);
  await app.pass(120_000);
  await Promise.all([...types, ...types].map((type) => app.tasks.create({ type })));
  expect(await concernsOf(app)).toContainEqual(expect.stringContaining("slow: Tasks of type mail have waited"));
});

test("tasks need attention from their third failure until they end", async () => {
  let isDown = true;
  const tasks = { mail: () => (isDown ? Promise.reject(new Error(SECRET)) : null) };
  await using app = await testApp({ name: "shop", logger: recorder().logger, tasks });
  const retry = { maxAttempts: 25, initialDelayMs: 10_000, maxDelayMs: 10_000, jitter: 0 };
  for (const id of ["a", "b"]) await app.tasks.create({ id, type: "mail", retry });
  await app.pass(15_000);
  expect(await concernsOf(app)).toEqual([]);
  await app.pass(10_000);
  expect(await concernsOf(app)).toEqual([
    "retrying: Task a of type mail has failed 3 times and keeps retrying, like 1 other task of this type",
  ]);
  await app.tasks.cancel("a");
  expect(await concernsOf(app)).toEqual(["retrying: Task b of type mail has failed 3 times and keeps retrying"]);
  isDown = false;
  await app.pass(10_000);
  expect(await concernsOf(app)).toEqual([]);
});

test("five slow task types are named, and paused or unrunnable ones are not named again", async () => {
  const types = Array.from({ length: 7 }, (_, each) => `type-${each}`);
  const tasks = Object.fromEntries([...types, "held"].map((type) => [type, () => {}]));
  await using app = await testApp({ name: "shop", logger: recorder().logger, tasks });
  await app.tasks.pause("held");
  for (const type of ["held", "unknown"]) await app.tasks.create({ type });
  for (const type of types) {
    await app.pass(1_000);
    const spec = { type, rateLimit: { key: type, max: 1, perMs: DAY_MS } };
    await Promise.all([app.tasks.create(spec), app.tasks.create(spec)]);
  }
  await app.pass(120_000);
  expect(await concernsOf(app)).toEqual([
    "blocked: 1 unrunnable task",
    ...types.slice(0, 5).map((type) => expect.stringContaining(`slow: Tasks of type ${type} have waited`)),
    "slow: 2 more slow task types",
    "paused: 1 paused task type",
  ]);
});

test("all paused task types count", async () => {
  await using app = await startShop();
  await Promise.all(Array.from({ length: LIMIT_MAX + 1 }, (_, each) => app.tasks.pause(`type-${each}`)));
  expect(await concernsOf(app)).toEqual(["paused: 201 paused task types"]);
});

test("the count of dead tasks is that of their list, also while the list is kept", async () => {
  const tasks = { mail: () => Promise.reject(new Error("no")) };
  await using app = await testApp({ name: "shop", logger: recorder().logger, tasks });
  const fail = async () => (await app.tasks.create({ type: "mail", ...ONCE })).result.catch(() => {});
  await Promise.all(Array.from({ length: 100 }, fail));
  const observer = new Observer(app.node);
  await observer.read("tasks", { show: "unhandled" });
  await fail();
  const { total } = await observer.read("tasks", { show: "unhandled" });
  expect(await observer.read("attention", {})).toMatchObject([{ text: `${total} dead tasks` }]);
});

test("a schedule and a kind that have lost their only node are listed", async () => {
  const { world, a, b } = await hostedTree();
  await world.settle(actors(a).host([actorKind("cart", createMachine({}))], { state: memoryActors() }));
  await world.settle(workflows(a).define({ name: "bill", steps: [{ id: "wait", signal: "go" }] }));
  await world.settle(schedules(a, { workflows: workflows(a) }).declare("bill", { everyMs: DAY_MS, workflow: "bill" }));
  await world.settle(a.stop());
  expect(await world.settle(concernsAt(b))).toEqual([
    "blocked: The actor kind cart has no host",
    "blocked: 1 blocked schedule",
  ]);
});

test.for(["task", "run"] as const)(
  "a failed %s counts, and is an error, only if its actor does not handle it",
  async (src) => {
    const decline = (): Promise<never> => Promise.reject(new Error("declined"));
    const charge = task("charge", operation<void, void>(), ONCE);
    const pay = stepType("pay", operation<void, void>());
    const payment = declare("payment", operation<void, void>()).step("pay", pay, ONCE).build();
    const states = {
      idle: {},
      declined: {},
      handled: { invoke: { src, onError: "declined" } },
      bare: { invoke: { src } },
    };
    const machine = setup({ actors: { task: fromTask(charge), run: fromWorkflow(payment) } }).createMachine({
      initial: "idle",
      on: { handled: ".handled", bare: ".bare" },
      states,
    });
    const order = actorKind("order", machine, ONCE);
    const levels: string[] = [];
    const note = (level: string) => (fields: object) =>
      void levels.push(`${level} ${(fields as { event: string }).event}`);
    const logger = { debug() {}, info() {}, warn: note("warn"), error: note("error") };
    const work = { tasks: charge.handler(decline), workflows: { executors: { pay: decline } } };
    await using app = await testApp({ name: "shop", logger, actors: [order], ...work });
    const send = async (type: "handled" | "bare"): Promise<void> => {
      await app.actors.of(order).create(type);
      await app.actors.of(order).send(type, { type });
      await app.pass(1_000);
    };
    await send("handled");
    expect(await concernsOf(app)).toEqual([]);
    expect(levels).toEqual([src === "task" ? "warn task.failed" : "warn step.failed"]);
    await send("bare");
    const failed = src === "task" ? "failed: 1 dead task" : "failed: 1 failed workflow run";
    expect(await concernsOf(app)).toEqual(["blocked: 1 paused order actor", failed]);
    expect(levels.filter((line) => line.startsWith("error"))).toEqual(["error actor.paused"]);
  },
);
