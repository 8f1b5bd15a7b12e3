/** A signal is checked against its schema, however it reaches its run. */
import { Pool } from "pg";
import { beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { z } from "zod";
import { type App, connectApp, operation, startApp, workflow } from "../../../src/app.js";
import { run } from "../../../src/cli/terminal/run.js";
import { recorder } from "../../app/shop.js";
import { PATIENCE_MS, PATIENTLY } from "../../support/patience.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";

const HOUR_MS = 3_600_000;
const INVALID = { code: "INVALID_OPTION", message: expect.stringContaining("by: Invalid input") as string };
/** A second transformation would show. */
const approval = z.object({ by: z.string().transform((name) => `${name}!`), at: z.date().optional() });
const review = workflow("review", operation<void, { by: string }>())
  .signal("open", "opened", z.void())
  .signal("approve", "approved", approval, { dependencies: ["open"], timeoutMs: HOUR_MS })
  .returns(({ resultOf }) => ({ by: resultOf("approve", "by") }));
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
    declaring: () => startApp({ ...options, workflows: { definitions: [review] } }),
    lacking: () => startApp({ ...options, workflows: {} }),
    connect: () => connectApp(options),
    logged: (event: string) => warnings.filter((each) => each.event === event),
  };
}

async function outputOf(app: App, id: string): Promise<unknown> {
  return (await app.workflows.result(id)).output;
}

it("rejects an invalid signal by id, also before its wait, and transforms a valid one once", async () => {
  await using app = await startApp({ name: "shop", storage: "memory", workflows: { definitions: [review] } });
  const [byId, typed] = [await app.workflows.start("review"), await app.workflows.start("review")];
  await expect(app.workflows.signal(byId, "approved", { by: 42 })).rejects.toMatchObject(INVALID);
  await app.workflows.signal(byId, "approved", { by: "ada" });
  await app.workflows.of(review).signal(typed, "approved", { by: "ada" });
  for (const id of [byId, typed]) {
    await app.workflows.signal(id, "opened");
    expect(await outputOf(app, id)).toEqual({ by: "ada!" });
  }
});

it("checks the signal of a child workflow, also if the handle of another workflow sends it", async () => {
  const order = workflow("order", operation<void, void>()).step("review", review).build();
  const other = workflow("other", operation<void, void>()).signal("wait", "approved", z.any()).build();
  await using app = await startApp({ name: "shop", storage: "memory", workflows: { definitions: [order] } });
  const parent = await app.workflows.start("order");
  const { id } = await vi.waitUntil(async () => (await app.workflows.list({ parent }))[0], PATIENTLY);
  await expect(app.workflows.signal(id, "approved", { by: 42 })).rejects.toMatchObject(INVALID);
  await expect(app.workflows.of(other).signal(id, "approved", { by: 42 })).rejects.toMatchObject(INVALID);
});

it("has a replica with the declaration check for one without, and rejects the signal while none runs", async () => {
  const { declaring, lacking } = shop("remote");
  await using sender = await lacking();
  await using checker = await declaring();
  const id = await sender.workflows.start("review");
  await expect(sender.workflows.signal(id, "approved", { by: 42 })).rejects.toMatchObject(INVALID);
  await sender.workflows.signal(id, "approved", { by: "ada", at: new Date(0) });
  await sender.workflows.signal(id, "opened");
  expect((await sender.workflows.result(id)).steps["approve"]?.result).toEqual({ by: "ada!", at: new Date(0) });

  const later = await sender.workflows.start("review");
  await checker.stop();
  await expect(sender.workflows.signal(later, "approved", { by: 42 })).rejects.toThrow(
    "no process that defines the workflow review answers",
  );
});

it("has a replica check the signal of a command", async () => {
  await using app = await shop("command").declaring();
  const id = await app.workflows.start("review");
  const flags = ["--storage", storage, "--schema", "command", "--timeout-ms", String(PATIENCE_MS)];
  const printed = vi.spyOn(console, "log").mockReturnValue();
  onTestFinished(() => printed.mockRestore());
  await expect(run(["signal", id, "approved", '{"by":42}', ...flags])).rejects.toThrow("by: Invalid input");
  expect(await run(["signal", id, "approved", '{"by":"ada"}', ...flags])).toBe(0);
  await app.workflows.signal(id, "opened");
  expect(await outputOf(app, id)).toEqual({ by: "ada!" });
});

it("rejects an invalid signal in a transaction", async () => {
  await using app = await shop("own").declaring();
  const id = await app.workflows.start("review");
  const pool = new Pool({ connectionString: storage });
  onTestFinished(() => pool.end());
  const transaction = await pool.connect();
  onTestFinished(() => transaction.release());
  await transaction.query("begin");
  await expect(app.workflows.signal(id, "approved", { by: 42 }, { transaction })).rejects.toMatchObject(INVALID);
  await app.workflows.signal(id, "approved", { by: "ada" }, { transaction });
  await app.workflows.signal(id, "opened", null, { transaction });
  await transaction.query("commit");
  expect(await outputOf(app, id)).toEqual({ by: "ada!" });
});

it("keeps the signals of connectApp queued until they can be checked, also past their deadline", async () => {
  const { declaring, lacking, connect, logged } = shop("queued");
  await using first = await declaring();
  for (const id of ["by-id", "typed"]) {
    await first.workflows.start("review", { id });
    await first.workflows.signal(id, "opened");
  }
  await first.stop();
  await using web = await connect();
  await web.workflows.signal("by-id", "approved", { by: 42 });
  await web.workflows.signal("by-id", "approved", { by: "ada" });
  await web.workflows.of(review).signal("typed", "approved", { by: "ada" });

  await using unable = await lacking();
  expect(await outputOf(unable, "typed")).toEqual({ by: "ada!" });
  await expect.poll(() => logged("app.workflowsDelayed")).not.toEqual([]);
  expect((await unable.workflows.get("by-id")).status).toBe("running");
  await unable.stop();

  const now = Date.now.bind(Date);
  const spy = vi.spyOn(Date, "now").mockImplementation(() => now() + 2 * HOUR_MS);
  onTestFinished(() => spy.mockRestore());
  await using app = await declaring();
  expect(await outputOf(app, "by-id")).toEqual({ by: "ada!" });
  await expect.poll(() => logged("workflows.signalDropped")).toHaveLength(1);
});

/** As 0.13.0 stores them. Never change these. `createdMs` is that of the signal's run. */
const storedSignal = (createdMs: number) =>
  `{"id":"r-1","name":"approved","value":{"by":"ada"},"by":"web","createdMs":${createdMs},"unchecked":{"name":"review","version":1}}`;
const STORED_MARKS = [
  "[signal schema] 86e8116bbf30d2b0405e55f3ecff71603cebb88c19e063b4bbe3f9917f4d8469",
  "[signal schema] a5c3282c5ae1b1f9afcdc1ac144b6708a1d53501273124e5f49206bd6d6aeae1",
];

it("checks a signal that 0.13.0 has queued unchecked, and names its marks as that release does", async () => {
  const { declaring, connect } = shop("stored");
  await using first = await declaring();
  await first.workflows.start("review", { id: "r-1" });
  const { createdMs } = await first.workflows.get("r-1");
  await first.stop();
  await using web = await connect();
  await web.workflows.signal("r-1", "opened");
  const pool = new Pool({ connectionString: storage });
  onTestFinished(() => pool.end());
  const insert = "insert into stored.workflow_signals (workflow_id, bytes, signal) values ('r-1', 130, $1)";
  await pool.query(insert, [storedSignal(createdMs)]);

  await using app = await declaring();
  expect(await outputOf(app, "r-1")).toEqual({ by: "ada!" });
  const { rows } = await pool.query(
    "select definition from stored.workflow_definitions where name like '[%' order by name",
  );
  expect(rows).toEqual(STORED_MARKS.map((name) => ({ definition: { name, version: 1, steps: [] } })));
});
