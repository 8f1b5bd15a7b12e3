/** A log with schedules, tasks that are held back, and sagas: one release writes it, and another one finishes its work. */
import assert from "node:assert/strict";
import type { Log, Node } from "../../../src/index.js";
import type { Workflows } from "../../../src/workflows.js";
import type { Release } from "../entry-points.js";
import { assertMatches, TIMER_MS, until, WAIT } from "../expectations.js";
import { finishSagas, writeSagas } from "./stored-sagas.js";
import { asRoot } from "./stored-services.js";

export const SCHEDULES_LOG = "office";

const LONG_MS = 10 * 86_400_000;
const RATE_LIMIT = { key: "partner", max: 1, perMs: LONG_MS };
const DEBOUNCE = { key: "page-9", delayMs: LONG_MS };
const echo = ({ input }: { readonly input: unknown }): unknown => input;

export function writeSchedules(api: Release, log: Log): Promise<void> {
  return asRoot(api, { log, root: SCHEDULES_LOG }, async (root) => {
    await using flows = api.workflows(root);
    await writeSagas(api, flows);
    await writeHeldTasks(api, root);
    await declareSchedules(api, root, flows);
  });
}

/** Call it `TIMER_MS` after the writing. */
export function finishSchedules(api: Release, log: Log): Promise<void> {
  return asRoot(api, { log, root: SCHEDULES_LOG }, async (root) => {
    await using flows = api.workflows(root);
    await finishSagas(flows);
    await finishHeldTasks(api, root);
    await checkSchedules(api, root, flows);
  });
}

async function declareSchedules(api: Release, root: Node, flows: Workflows): Promise<void> {
  const schedules = api.schedules(root, { workflows: flows });
  const task = { type: "report", input: "Größe", priority: 2 };
  const report = await schedules.declare("report", { everyMs: TIMER_MS, missed: "all", task });
  const billing = await schedules.declare("billing", {
    cron: "0 * * * *",
    timeZone: "Asia/Kolkata",
    missed: "all",
    overlap: "queue",
    workflow: { name: "billing", steps: [{ id: "echo", input: api.variable("currency") }] },
    variables: { currency: "EUR" },
  });
  await schedules.declare("paused", { everyMs: 100, isPaused: true, task });
  await schedules.declare("removed", { cron: "@yearly", task });
  await schedules.remove("removed");
  await api.stores(root).put("due", [report.nextMs, billing.nextMs]);
  await api.stores(root).put("manual", await schedules.runNow("report"));
}

async function checkSchedules(api: Release, root: Node, flows: Workflows): Promise<void> {
  const [schedules, tasks, store] = [api.schedules(root, { workflows: flows }), api.tasks(root), api.stores(root)];
  assertMatches(await schedules.list(), [
    { name: "billing", isPaused: false },
    { name: "paused", isPaused: true, recent: [] },
    { name: "report", isPaused: false },
  ]);
  const due = (await store.get("due"))?.value as readonly number[];
  const [reportAt, billingAt] = due.map((ms) => new Date(ms).toISOString().replace(".000", ""));
  await using worker = await tasks.work({ report: echo });
  await until(async () => (await tasks.list()).some(({ id }) => id === `report@${reportAt}`));
  assert.equal(await tasks.result(`report@${reportAt}`, WAIT), "Größe");
  assert.equal(await tasks.result((await store.get("manual"))?.value as string, WAIT), "Größe");
  await worker.close();
  await until(async () => (await flows.list({ ids: [`billing@${billingAt}`] })).length === 1);
  assertMatches(await flows.result(`billing@${billingAt}`, WAIT), { output: { echo: "EUR" } });
  await schedules.resume("paused");
  await until(async () => (await tasks.list()).some(({ id }) => id.startsWith("paused@")));
}

async function writeHeldTasks(api: Release, root: Node): Promise<void> {
  const tasks = api.tasks(root);
  await using worker = await tasks.work({ call: echo, flaky: () => Promise.reject(new Error("busy")) });
  await tasks.create({ id: "allowed", type: "call", rateLimit: RATE_LIMIT });
  await tasks.result("allowed", WAIT);
  await tasks.create({ id: "limited", type: "call", rateLimit: RATE_LIMIT });
  await tasks.create({
    id: "retrying",
    type: "flaky",
    input: 2,
    retry: { initialDelayMs: TIMER_MS / 2, maxDelayMs: TIMER_MS / 2 },
  });
  await until(async () => (await tasks.get("retrying"))?.failures.length === 1);
  await worker.close();
  await api.stores(root).put("debounced", (await tasks.create({ type: "index", debounce: DEBOUNCE })).id);
  await tasks.create({ id: "replaceable", type: "remind", delayMs: LONG_MS, replace: { key: "cart-3" } });
  await tasks.pause("sync", { by: "ada", reason: "the partner is down" });
  await tasks.create({ id: "paused", type: "sync", input: "synced" });
}

async function finishHeldTasks(api: Release, root: Node): Promise<void> {
  const tasks = api.tasks(root);
  await using worker = await tasks.work({ call: echo, flaky: echo, sync: echo });
  assert.equal(await tasks.result("retrying", WAIT), 2);
  assertMatches(await tasks.explain("limited"), { state: "limited" });
  const debounced = await tasks.create({ type: "index", debounce: DEBOUNCE });
  assertMatches(await api.stores(root).get("debounced"), { value: debounced.id });
  await tasks.create({ type: "remind", replace: { key: "cart-3" } });
  assertMatches(await tasks.explain("replaceable"), { state: "cancelled" });
  assertMatches(await tasks.paused(), [{ reason: "the partner is down" }]);
  await tasks.resume("sync");
  assert.equal(await tasks.result("paused", WAIT), "synced");
  await worker.close();
}
