/** A valid signal is not lost when its schema changes, throws or hangs. */
import { beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { z } from "zod";
import { connectApp, operation, startApp, workflow } from "../../../src/app.js";
import type { DeclaredWorkflow } from "../../../src/workflows/declarations/builder-types.js";
import { recorder } from "../../app/shop.js";
import { PATIENTLY } from "../../support/patience.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";

const HOUR_MS = 3_600_000;
const INVALID = { code: "INVALID_OPTION" };
const draft = workflow("review", operation<void, void>());
const reviewWith = (schema: z.ZodType, timeoutMs = HOUR_MS) =>
  draft.signal("approve", "approved", schema, { timeoutMs }).build();
const v1 = reviewWith(z.object({ by: z.string().transform((name) => `${name}!`) }));
const v2 = reviewWith(z.object({ by: z.object({ id: z.number() }) }), HOUR_MS + 1);
const withoutSchema = { ...v1, signals: new Map<string, z.ZodType>() };
let storage: string;

beforeAll(async () => {
  const postgres = await startPostgres(await findPostgres());
  storage = postgres.connectionString;
  return () => postgres[Symbol.asyncDispose]();
});

function shop(schema: string) {
  const { logger, warnings } = recorder();
  const options = { name: "shop", storage, schema, logger: { ...logger, info: logger.warn.bind(logger) } };
  return {
    start: (...definitions: DeclaredWorkflow[]) => startApp({ ...options, workflows: { definitions } }),
    connect: () => connectApp(options),
    logged: (event: string) => vi.waitUntil(() => warnings.find((each) => each.event === event), PATIENTLY),
  };
}

function skipTime(ms: number): void {
  const now = Date.now.bind(Date);
  const spy = vi.spyOn(Date, "now").mockImplementation(() => now() + ms);
  onTestFinished(() => spy.mockRestore());
}

it("checks a signal by the version of its run, and not at all once that is gone", async () => {
  const { start, connect } = shop("versions");
  await using old = await start(v1);
  for (const id of ["both", "direct", "queued"]) await old.workflows.start("review", { id });
  await using app = await start(v2);
  await expect(app.workflows.signal("both", "approved", { by: { id: 1 } })).rejects.toMatchObject(INVALID);
  await app.workflows.signal("both", "approved", { by: "ada" });
  expect((await app.workflows.result("both")).steps["approve"]?.result).toEqual({ by: "ada!" });
  await old.stop();
  await using web = await connect();
  await app.workflows.signal("direct", "approved", { by: "ada" });
  await web.workflows.signal("queued", "approved", { by: "ada" });
  for (const id of ["direct", "queued"])
    expect((await app.workflows.result(id)).steps["approve"]?.result).toEqual({ by: "ada" });
});

const lenient = reviewWith(z.object({ by: z.string() }));
const strict = reviewWith(z.object({ by: z.string(), team: z.string() }));

it.for([0, 2 * HOUR_MS])("keeps a committed signal that a stricter schema rejects %i ms later", async (laterMs) => {
  const { start, connect, logged } = shop(`stricter_${laterMs}`);
  await using old = await start(lenient);
  const id = await old.workflows.start("review");
  await vi.waitUntil(async () => (await old.workflows.get(id)).steps["approve"]?.status === "waiting", PATIENTLY);
  await old.stop();
  await using web = await connect();
  await web.workflows.signal(id, "approved", { by: "MARKER", at: new Date(0) }, { by: "web" });
  skipTime(laterMs);
  await using app = await start(strict);
  await logged("workflows.signalDropped");
  const step = (await app.workflows.get(id)).steps["approve"];
  const value = { by: "MARKER", at: new Date(0) };
  expect(step).toMatchObject({
    status: "waiting",
    progress: { rejectedSignal: { name: "approved", value, by: "web" } },
  });
  expect(step?.dueMs).toBeUndefined();
  const { explanation } = await app.workflows.explain(id);
  expect(explanation).toContain("its schema has rejected a committed signal approved");
  expect(explanation).not.toContain("MARKER");
  await app.workflows.updateStep(id, "approve", { status: "completed", result: value });
  expect((await app.workflows.result(id)).status).toBe("completed");
});

it("keeps the deadline beside a signal that was invalid when it was sent", async () => {
  const { start, connect, logged } = shop("invalid");
  await using app = await start(strict);
  await using web = await connect();
  const id = await app.workflows.start("review");
  await vi.waitUntil(async () => (await app.workflows.get(id)).steps["approve"]?.status === "waiting", PATIENTLY);
  await web.workflows.signal(id, "approved", { by: 42 });
  await logged("workflows.signalDropped");
  expect((await app.workflows.get(id)).steps["approve"]).toMatchObject({
    dueMs: expect.any(Number) as number,
    progress: { rejectedSignal: { value: { by: 42 } } },
  });
  await web.workflows.signal(id, "approved", { by: "ada", team: "ops" });
  expect((await app.workflows.result(id)).status).toBe("completed");
});

it("applies the run's schema to the handle of another version, and to one without a schema", async () => {
  await using app = await shop("handles").start(v2);
  const id = await app.workflows.start("review");
  await expect(app.workflows.of(v1).signal(id, "approved", { by: "ada" })).rejects.toMatchObject(INVALID);
  await expect(app.workflows.of(withoutSchema).signal(id, "approved")).rejects.toMatchObject(INVALID);
  await app.workflows.of(reviewWith(z.any().transform(String))).signal(id, "approved", { by: { id: 1 } });
  expect((await app.workflows.result(id)).steps["approve"]?.result).toEqual({ by: { id: 1 } });
});

it("tries a queued signal again whose schema has thrown", async () => {
  const { start, connect } = shop("outage");
  const lookUp = vi.fn<() => Promise<boolean>>().mockRejectedValueOnce(new Error("ECONNRESET")).mockResolvedValue(true);
  const validate = async (value: unknown) => ((await lookUp()) ? { value } : { issues: [] });
  const schema = { "~standard": { version: 1, vendor: "test", validate } } as const;
  await using app = await start(draft.signal("approve", "approved", schema).build());
  await using web = await connect();
  const id = await app.workflows.start("review");
  await web.workflows.signal(id, "approved", "ada");
  await expect.poll(async () => (await app.workflows.get(id)).status).toBe("completed");
});

it("drops a signal whose schema keeps throwing, and keeps the schema's text out of the incident", async () => {
  const { start, connect, logged } = shop("throwing");
  const validate = (value: unknown) => ({ value: BigInt(value as string) });
  const schema = { "~standard": { version: 1, vendor: "test", validate } } as const;
  await using app = await start(draft.signal("approve", "approved", schema).build());
  await using web = await connect();
  await web.workflows.signal(await app.workflows.start("review"), "approved", "DE89-MARKER");
  expect(JSON.stringify(await logged("app.workflowsDelayed"))).not.toContain("MARKER");
  skipTime(HOUR_MS);
  // The incident has the text of this message.
  expect(await logged("workflows.signalDropped")).toMatchObject({
    message: expect.stringMatching(/: its schema has rejected its value$/) as string,
    issues: expect.stringContaining("DE89-MARKER") as string,
  });
});

it("applies the signals of other runs while a schema hangs, and keeps its signal queued", async () => {
  const { start, connect } = shop("hanging");
  let isAsked = false;
  let isHanging = true;
  const answers = (value: unknown): boolean | Promise<boolean> => {
    isAsked = true;
    return value === "slow" && isHanging ? new Promise(() => {}) : true;
  };
  await using app = await start(reviewWith(z.string().refine(answers)));
  await using web = await connect();
  for (const id of ["slow", "fast"]) await app.workflows.start("review", { id });
  await web.workflows.signal("slow", "approved", "slow");
  await vi.waitUntil(() => isAsked, PATIENTLY);
  await web.workflows.signal("fast", "approved", "fast");
  await expect.poll(async () => (await app.workflows.get("fast")).status).toBe("completed");
  isHanging = false;
  await app.workflows.result("slow");
});

it("cancels and deletes an overdue run whose queued signal nobody can check", async () => {
  const { start, connect, logged } = shop("cancel");
  await using first = await start(v1);
  const id = await first.workflows.start("review");
  await first.stop();
  await using web = await connect();
  await web.workflows.signal(id, "approved", { by: "ada" });
  skipTime(2 * HOUR_MS);
  await using app = await start();
  await expect(app.workflows.cancel(id, { expectedVersion: 99 })).rejects.toThrow("not 99");
  await app.workflows.cancel(id);
  expect((await app.workflows.get(id)).status).toBe("cancelled");
  expect(await app.workflows.delete(id)).toBe(true);
  await logged("workflows.signalDropped");
});

it("accepts a remote signal for a child workflow whose schema was removed", async () => {
  const { start } = shop("child");
  const order = (child: typeof v1) => workflow("order", operation<void, void>()).step("review", child).build();
  await (await start(order(v1))).stop();
  await using app = await start(order(withoutSchema));
  await using sender = await start();
  const parent = await app.workflows.start("order");
  const { id } = await vi.waitUntil(async () => (await app.workflows.list({ parent }))[0], PATIENTLY);
  await sender.workflows.signal(id, "approved");
  expect((await app.workflows.result(parent)).status).toBe("completed");
});
