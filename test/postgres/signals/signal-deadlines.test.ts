/** A committed signal and its step's deadline, while no process executes runs. */
import { Pool } from "pg";
import { beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { connectApp, startApp } from "../../../src/app.js";
import type { StepDefinition } from "../../../src/workflows.js";
import { recorder } from "../../app/shop.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";

const HOUR_MS = 3_600_000;
let storage: string;

beforeAll(async () => {
  const postgres = await startPostgres(await findPostgres());
  storage = postgres.connectionString;
  return () => postgres[Symbol.asyncDispose]();
});

/** Starts a run for each id, and stops the only replica once they all wait. */
async function waitingRuns(schema: string, step: StepDefinition, ids: readonly string[]) {
  const { logger, warnings } = recorder();
  const options = { name: "shop", storage, schema, logger };
  await using first = await startApp({ ...options, workflows: {} });
  for (const id of ids) await first.workflows.start([{ ...step, timeoutMs: HOUR_MS }], { id });
  const web = await connectApp(options);
  onTestFinished(() => web[Symbol.asyncDispose]());
  return { web, warnings, startReplica: () => startApp({ ...options, workflows: {} }) };
}

function passDeadline(): void {
  const now = Date.now.bind(Date);
  const spy = vi.spyOn(Date, "now").mockImplementation(() => now() + 2 * HOUR_MS);
  onTestFinished(() => spy.mockRestore());
}

it("counts each signal that was committed in time, once, with two replicas", async () => {
  const ids = Array.from({ length: 30 }, (_, place) => `order-${place}`);
  const { web, warnings, startReplica } = await waitingRuns("many", { id: "review", signal: "approved" }, ids);
  for (const id of ids) await web.workflows.signal(id, "approved", id);
  passDeadline();
  const [one, other] = await Promise.all([startReplica(), startReplica()]);
  onTestFinished(async () => void (await Promise.all([one.stop(), other.stop()])));
  for (const id of ids) expect((await one.workflows.result(id)).output).toEqual({ review: id });
  const pool = new Pool({ connectionString: storage });
  onTestFinished(() => pool.end());
  expect((await pool.query("select from many.workflow_signals")).rowCount).toBe(0);
  expect(warnings.filter(({ event }) => event === "workflows.signalDropped")).toEqual([]);
});

it("gives a firstOf step its first signal, and times out a run whose signal was sent too late", async () => {
  const step = { id: "review", firstOf: ["approved", "rejected"] };
  const { web, startReplica } = await waitingRuns("first", step, ["early", "late"]);
  await web.workflows.signal("early", "rejected", new Date(0));
  await web.workflows.signal("early", "approved");
  passDeadline();
  await expect(web.workflows.signal("late", "approved")).rejects.toThrow("has timed out");
  await using app = await startReplica();
  expect((await app.workflows.result("early")).output).toEqual({ review: { signal: "rejected", value: new Date(0) } });
  expect((await app.workflows.result("late")).output).toEqual({ review: { signal: "timeout", value: null } });
});

it("times out in a database that has never had a signal", async () => {
  const { startReplica } = await waitingRuns("none", { id: "review", signal: "approved" }, ["order"]);
  passDeadline();
  await using app = await startReplica();
  await expect(app.workflows.result("order")).rejects.toMatchObject({ failure: { code: "TIMED_OUT" } });
});
