/** The dashboard of an application in a real browser, on a folder and on PostgreSQL. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { createMachine, fromPromise, setup } from "xstate";
import { sendToActor } from "../../../src/actors.js";
import { actorKind, type App, fromTask, operation, startApp, task } from "../../../src/app.js";
import { dashboard } from "../../../src/dashboard.js";
import { recorder } from "../../app/shop.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";
import { Stage } from "./stage.js";

const MARKUP = "<img src=x>";
const CALM = "Nothing needs attention";
const stage = Stage.withoutShop();

const charge = fromTask(task("charge", operation<void, void>()));
const notify = fromPromise(() => Promise.reject(new Error("the mail server is down")));
const machine = setup({ actors: { charge, notify } }).createMachine({
  id: "subscription",
  version: "1",
  initial: "trial",
  states: {
    trial: { after: { 1_209_600_000: "charging" }, on: { subscribe: "charging", cancel: "cancelled" } },
    charging: { invoke: { src: "charge", onDone: "active" }, on: { decline: "overdue" } },
    active: { after: { 2_592_000_000: "charging" }, on: { cancel: "cancelled" } },
    overdue: { invoke: { src: "notify", onDone: "cancelled" } },
    cancelled: { type: "final" },
  },
});
const subscription = actorKind("subscription", machine, { retry: { maxAttempts: 1 } });
const coupon = actorKind(
  "coupon",
  createMachine({ on: { [MARKUP]: { actions: sendToActor("subscription", "nobody", { type: "cancel" }) } } }),
);

function startBilling(storage: string): Promise<App> {
  return startApp({
    name: "billing",
    storage,
    logger: recorder().logger,
    actors: [subscription, coupon],
    tasks: { email: () => Promise.reject(new Error("the mail server is down")) },
    workflows: {},
    schedules: { "monthly-report": { cron: "0 6 1 * *", task: { type: "email" } } },
  });
}

async function show(app: App): Promise<AsyncDisposable> {
  const server = await dashboard(app.node, { allowActions: true }).listen();
  stage.url = server.url.replace(/#.*/, "");
  await stage.page.goto(server.url);
  return server;
}

async function causeTrouble(app: App): Promise<void> {
  const subscriptions = app.actors.of(subscription);
  for (const id of ["acme", "birch", "cedar", "delta", "ember", "fjord"]) await subscriptions.create(id);
  for (const id of ["birch", "delta"]) await subscriptions.send(id, { type: "subscribe" });
  await subscriptions.send("delta", { type: "decline" });
  await subscriptions.send("ember", { type: "cancel" });
  await app.actors.of(coupon).create("c-1");
  await app.actors.of(coupon).send("c-1", { type: MARKUP });
  await (await app.tasks.create({ type: "email", retry: { maxAttempts: 1 } })).result.catch(() => {});
  await app.tasks.pause("email");
  await app.workflows.run([{ id: "wait", signal: "go", timeoutMs: 1 }]).catch(() => {});
  await app.workflows.start([{ id: "refund" }], { id: "refund-1" });
  await app.schedules.pause("monthly-report");
}

const follow = (name: string | RegExp) => stage.press(stage.page.getByRole("link", { name }));
const menuEntries = () => stage.page.locator(".side nav a:visible").allInnerTexts();
const litEntry = () => stage.page.locator(".side [aria-current=page]").innerText();

async function checkTrouble(): Promise<void> {
  const links = [
    ["1 paused subscription actor", /delta\s+Paused\s+overdue\s+an operator to resume it/],
    [/Dead letters of subscription actors/, /coupon c-1\s+subscription nobody\s+cancel/],
    ["1 dead task", /email\s+Dead/],
    ["1 unrunnable task", /charge.*1 cannot run/s],
    ["1 paused task type", "Paused task types"],
    ["1 failed workflow run", /status: failed.*Retry all/s],
    ["wait for the executor refund, which no replica has", "refund-1"],
    ["1 paused schedule", /monthly-report.*Paused.*Resume/s],
  ] as const;
  for (const [link, text] of links) {
    await follow(link);
    await stage.sees(text);
    await stage.page.keyboard.press("1");
  }
  await stage.sees("1 paused schedule", "Needs attention");
}

test("on a folder, it opens on what needs attention, and its lists say what actors wait for", async () => {
  const folder = await mkdtemp(join(tmpdir(), "dashboard-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await using app = await startBilling(`file:${folder}`);
  await using _ = await show(app);
  await stage.sees(CALM, "Needs attention");
  expect((await menuEntries()).join().replaceAll(/\s/g, "")).toBe(
    "Overview1,Actors2,Tasks3,Workflows4,Schedules5,Incidents6",
  );
  await stage.look("overview-calm", "light");
  await causeTrouble(app);
  await checkTrouble();
  await stage.page.mouse.move(0, 0);
  await stage.look("overview-troubled");

  await stage.page.keyboard.press("2");
  await follow(/^subscription$/);
  await stage.sees(/acme\s+Active\s+trial\s+timer after 14 d\s+event subscribe\s+event cancel\s+1/, "Actors");
  await stage.sees(/birch\s+Active\s+charging\s+invoked charge\s+event decline\s+1/, "Actors");
  await stage.sees(/ember\s+Done\s+cancelled\s+–/, "Actors");
  await stage.look("actors");
  await stage.open("actors/coupon");
  await stage.sees(`event ${MARKUP}`, "Actors");

  for (const [route, text, entry] of [
    ["actor/acme?kind=subscription", "Pending timers", "Actors"],
    ["tree", "Healthy", "Tree"],
    ["machines", "Durable actors", "Machines"],
    ["agreement", "Elections", "Coordination"],
    ["workstreams", "Groups", "Workstreams"],
  ] as const) {
    await stage.open(route);
    await stage.sees(text);
    expect(await litEntry()).toContain(entry);
  }
  await stage.look("more");

  await stage.page.setViewportSize({ width: 390, height: 760 });
  await stage.open("");
  await stage.sees("1 dead task", "Needs attention");
  await stage.look("overview-narrow");
  await stage.open("actors/subscription");
  await stage.sees("acme", "Actors");
  await stage.look("actors-narrow", "dark", "Actors");
  await stage.page.setViewportSize({ width: 1280, height: 860 });
});

test("on PostgreSQL, it also reports an outage, and a replica that drains", async () => {
  await using postgres = await startPostgres(await findPostgres());
  await using app = await startBilling(postgres.connectionString);
  await using other = await startBilling(postgres.connectionString);
  await using _ = await show(other);
  await stage.sees(CALM, "Needs attention");
  await postgres.crash();
  await stage.sees("could not be checked", "Needs attention");
  expect(await stage.page.getByText(CALM).count()).toBe(0);
  await stage.look("overview-outage");
  await postgres.restart(0);
  await stage.sees(CALM, "Needs attention");
  await causeTrouble(app);
  await checkTrouble();
  await app.node.drain();
  await follow(/^Replica .*: draining/);
  await stage.sees(app.node.path);
});

test("it is not calm once its own server is gone", async () => {
  await using app = await startBilling("memory");
  const server = await show(app);
  await stage.sees(CALM, "Needs attention");
  await server[Symbol.asyncDispose]();
  await stage.sees("Not up to date", "Needs attention");
  expect(await stage.page.getByText(CALM).count()).toBe(0);
});
