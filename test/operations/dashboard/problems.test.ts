/** The overview, in a real browser, and `doctor` list the same problems of an application on PostgreSQL. */
import { once } from "node:events";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { createMachine } from "xstate";
import { actorKind, type App, type AppOptions, sendToActor, startApp } from "../../../src/app.js";
import { doctor } from "../../../src/cli/doctor/command.js";
import type { Finding } from "../../../src/cli/doctor/finding.js";
import { dashboard } from "../../../src/dashboard.js";
import { contract, executable, operation } from "../../../src/index.js";
import { sequential } from "../../../src/workflows.js";
import { PATIENCE_MS, PATIENTLY } from "../../support/patience.js";
import { findPostgres, type Postgres, startPostgres } from "../../support/servers/postgres.js";
import { Stage } from "./stage.js";
import { crashChild, placeOrder, visitor, WEB_SHOP } from "./web-shop.js";

const ONCE = { retry: { maxAttempts: 1 } };
const YEARLY = "0 6 1 1 *";
const stage = new Stage();
let postgres: Postgres;

beforeAll(async () => void (postgres = await startPostgres(await findPostgres())));
afterAll(() => postgres[Symbol.asyncDispose]());
afterEach(() => void vi.restoreAllMocks());

const fail = (): Promise<never> => Promise.reject(new Error("no"));

/** A replica with every feature: actors, tasks, workflows, schedules, a singleton, a sidecar and a child that ends. */
function start(schema: string, more: Partial<AppOptions> = {}): Promise<App> {
  return startApp({
    ...WEB_SHOP,
    storage: postgres.connectionString,
    schema,
    failoverMs: 60_000,
    shutdownTimeoutMs: 1_000,
    children: [
      ...WEB_SHOP.children,
      { id: "feed", machine: createMachine({}), singleton: true },
      { id: "geocoder", start: executable("sleep", ["600"]) },
      { id: "warmup", machine: createMachine(ENDING), restart: "transient" },
    ],
    workflows: { ...WEB_SHOP.workflows, executors: { ...WEB_SHOP.workflows.executors, pay: () => {}, fail } },
    schedules: { report: { cron: YEARLY, task: { type: "export" } } },
    ...more,
  });
}

const ENDING = {
  initial: "warming",
  states: { warming: { after: { 500: "over" } }, over: { type: "final" } },
} as const;

async function show(app: App): Promise<AsyncDisposable> {
  const server = await dashboard(app.node, { timeoutMs: 2 * PATIENCE_MS }).listen();
  stage.url = server.url.replace(/#.*/, "");
  await stage.page.goto(server.url);
  return server;
}

async function complaintsOfDoctor(schema: string): Promise<readonly Finding[]> {
  const printed = vi.spyOn(console, "log").mockReturnValue();
  const flags = ["--storage", postgres.connectionString, "--schema", schema, "--timeout-ms", String(PATIENCE_MS)];
  expect(await doctor([...flags, "--json"])).toBe(0);
  const { findings } = JSON.parse(String(printed.mock.lastCall)) as { findings: Finding[] };
  const ofServers = new Set(["node", "postgres", "durability"]);
  return findings.filter(({ check, status }) => status !== "ok" && !ofServers.has(check));
}

/** The page shows local times, and `doctor` says where the runs are. */
function comparable(texts: readonly string[]): readonly string[] {
  return texts.map((text) => text.replace(/^PostgreSQL: /, "").replace(/latest at \S+:/, "latest:")).toSorted();
}

function menuEntries(): Promise<string[]> {
  return stage.page
    .locator("nav[aria-label=Screens] > a")
    .allInnerTexts()
    .then((all) => all.map((each) => each.replace(/\s*\d$/, "")));
}

test("a healthy application that uses every feature has no problem", async () => {
  await using first = await start("healthy");
  await using second = await start("healthy");
  await Promise.all([
    placeOrder(first, "o-1", null),
    placeOrder(first, "o-2", "card"),
    placeOrder(first, "o-3", "stock"),
  ]);
  await second.live.of(visitor).start("ada");
  await second.workflows.start([{ id: "wait", signal: "go" }]);
  await expect(
    first.workflows.run(sequential({ id: "pay", undo: { type: "pay" } }, { id: "fail", ...ONCE })),
  ).rejects.toThrow("no");
  await first.tasks.create({ type: "export", delayMs: 3_600_000 });
  for (const { node } of [first, second])
    await expect.poll(() => node.whichChildren().find(({ id }) => id === "warmup")?.state).not.toBe("running");

  await expect.poll(() => complaintsOfDoctor("healthy")).toEqual([]);
  await using _ = await show(second);
  await stage.sees("Nothing needs attention");
  await stage.sees(/geocoder\s+Synchronized/, "Tree");
  expect(await menuEntries()).toEqual(["Overview", "Actors", "Tasks", "Workflows", "Schedules", "Incidents"]);
});

test("both list one fault of each kind", async () => {
  const note = actorKind("note", createMachine({ entry: sendToActor("note", "absent", { type: "ping" }) }));
  const options = (endedMax: number): Partial<AppOptions> => ({
    actors: [...WEB_SHOP.actors, note],
    parts: { services: { tasks: { endedMax, tasksMax: 40 } } },
  });
  await using app = await start("faulty", options(100));
  await using other = await start("faulty", options(200));
  await using leaver = await start("faulty", {
    ...options(200),
    shutdownTimeoutMs: PATIENCE_MS,
    actors: [actorKind("cart", createMachine({}))],
  });
  await leaver.stop();
  await crashChild(app, 2);
  for (const { node } of [other, app]) await node.terminateChild("feed");
  await placeOrder(app, "o-1", "label");
  await app.actors.of(note).create("n-1");

  const saga = sequential({ id: "pay", undo: { type: "fail", ...ONCE } }, { id: "fail", ...ONCE });
  await expect(app.workflows.run(saga, { id: "undo-1" })).rejects.toThrow("no");
  await expect(app.workflows.run([{ id: "fail", ...ONCE }], { id: "failed-1" })).rejects.toThrow("no");
  await app.workflows.start([{ id: "pack" }], { id: "pack-1" });
  await app.workflows.pause(await app.workflows.start([{ id: "wait", signal: "go" }], { id: "held-1" }));
  await app.schedules.pause("report");

  let attempts = 0;
  await app.tasks.work({
    fax: () => Promise.reject(Object.assign(new Error("busy"), { retryAfterMs: ++attempts < 3 ? 0 : 3_600_000 })),
    hang: () => new Promise(() => {}),
  });
  await app.tasks.create({ id: "fax-1", type: "fax", retry: { maxAttempts: 25 } });
  await app.tasks.create({ id: "hang-1", type: "hang", timeoutMs: 1, ...ONCE });
  await app.tasks.pause("email");
  await app.tasks.create({ type: "telex" });
  // A task that can be replaced stays in the root's memory, where it counts against tasksMax.
  const remind = (key: string) => app.tasks.create({ type: "export", delayMs: 3_600_000, replace: { key } });
  await Promise.all(Array.from({ length: 32 }, (_, index) => remind(`cart-${index}`)));

  const images = contract("images", 1, { resize: operation<null, void>() });
  other.node.serve(images, { resize: (_, { signal }) => once(signal, "abort").then(() => {}) });
  const resize = (timeoutMs: number) => other.node.call(other.node.path, images.resize, null, { timeoutMs });
  await Promise.allSettled(Array.from({ length: 270 }, (_, index) => resize(index < 256 ? 2_000 : 1_000)));

  const expected = [
    ["tree", /^Singleton feed runs on no replica/],
    ["tree", /^Child pdf of .* went down 2 times in 5 min: .*Inter is missing/],
    ["services", /^1 unrunnable task .*telex/],
    ["tasks", /^2 dead tasks .*hang-1/],
    ["tasks", /^1 paused task type .*email/],
    ["tasks", /^Task fax-1 of type fax has failed 3 times/],
    ["tasks", /^The task queue is nearly full.*tasksMax/],
    ["schedules", /^1 paused schedule/],
    ["settings", /^running replicas disagree on .*endedMax/],
    ["actors", /^The actor kind cart has no host/],
    ["actors", /^Dead letters of note actors/],
    ["actors", /^1 paused order actor .*o-1/],
    ["handlers", /is overloaded: calls of images@1.resize .*concurrency/],
    ["handlers", /still runs 1 abandoned handler .*hang-1/],
    ["runs", /1 failed workflow run .*failed-1/],
    ["runs", /1 failed undo .*retry-undo.*undo-1/],
    ["runs", /the executor pack.*pack-1/],
    ["runs", /1 held workflow run .*held-1/],
  ] as const;
  const told = async () =>
    (await complaintsOfDoctor("faulty")).map(({ check, found, cure }) => [check, `${found} ${cure}`]);
  await expect
    .poll(told)
    .toEqual(expect.arrayContaining(expected.map(([check, text]) => [check, expect.stringMatching(text)])));

  await using _ = await show(other);
  await vi.waitFor(async () => {
    const ofDoctor = (await complaintsOfDoctor("faulty")).map(({ found }) => found);
    expect(comparable(await stage.page.locator(".concern a").allInnerTexts())).toEqual(comparable(ofDoctor));
  }, PATIENTLY);
  await stage.sees("fix the cause, then retry the undo", "Needs attention");
  await stage.look("problems");
});

test("the menu folds unused features away, and their links and keys still work", async () => {
  await using app = await startApp({ name: "plain", storage: "memory", tasks: { mail: () => {} } });
  await using _ = await show(app);
  await expect.poll(menuEntries).toEqual(["Overview", "Tasks", "Incidents"]);
  await stage.page.keyboard.press("5");
  await expect
    .poll(() => stage.page.locator("nav details[open] [aria-current=page]").innerText())
    .toContain("Schedules");
  await stage.open("workflows");
  await expect.poll(() => stage.page.locator("h1").innerText()).toBe("Workflows");
});
