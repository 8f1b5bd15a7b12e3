/** What a replica asks PostgreSQL while it has no work, and how it finds work again. */
import { Client } from "pg";
import { beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { type App, startApp } from "../../../src/app.js";
import { workPollOf } from "../../../src/base/postgres/work-poll.js";
import { postgresState } from "../../../src/workflows/state/postgres-state.js";
import { counter, double, recorder, type SetUp, startShop } from "../../app/shop.js";
import { eventually } from "../../support/eventually.js";
import { findPostgres, type Postgres, startPostgres } from "../../support/servers/postgres.js";
import { countedPool } from "../counted-pool.js";
import { approval } from "../till.js";

const PARTS = ["task_inbox", "actor_inbox", "workflow_survey"];
/** Takes the place of the quiet minute. */
const ACTIVE_MS = 1_000;
const nap = { name: "nap", steps: [{ id: "sleep", sleep: 3_600_000 }] };

let server: Postgres;

beforeAll(async () => {
  server = await startPostgres(await findPostgres());
  return () => server[Symbol.asyncDispose]();
});

async function connect(): Promise<Client> {
  const client = new Client({ connectionString: server.connectionString }).on("error", () => {});
  await client.connect();
  onTestFinished(() => client.end());
  return client;
}

interface Shop extends AsyncDisposable {
  readonly app: App;
  readonly statements: string[];
}

async function openShop(schema: string, setUp: Partial<SetUp> = {}): Promise<Shop> {
  const { pool, statements } = countedPool(server.connectionString);
  workPollOf(pool).activeMs = ACTIVE_MS;
  const app = await startShop({ storage: pool, schema, workflows: { definitions: [approval, nap] }, ...setUp });
  return { app, statements, [Symbol.asyncDispose]: () => app.stop() };
}

function partsIn(statement: string): readonly string[] {
  return PARTS.filter((part) => statement.includes(part));
}

/** Waits until three polls in a row have each asked for all these parts, and for no other. */
async function untilQuiet({ statements }: Pick<Shop, "statements">, parts: readonly string[] = PARTS): Promise<void> {
  statements.length = 0;
  const polls = () => statements.map(partsIn).filter(({ length }) => length > 0);
  await eventually(() => expect(polls().slice(-3)).toEqual([parts, parts, parts]));
}

async function doubleInTransaction(app: App, input: number): Promise<unknown> {
  const transaction = await connect();
  await transaction.query("begin");
  const { id } = await app.tasks.create(double, input, { transaction });
  await transaction.query("commit");
  return await app.tasks.result(id);
}

it("an idle replica asks for all work in one statement, and each kind of work then starts", async () => {
  await using shop = await openShop("all_parts");
  const { app, statements } = shop;
  const counters = app.actors.of(counter);
  await counters.create("c");
  const run = await app.workflows.start(approval);
  await untilQuiet(shop);
  const transaction = await connect();
  await transaction.query("begin");
  await counters.post("c", { type: "add" }, { transaction });
  await app.workflows.signal(run, "approved", 1, { transaction });
  await transaction.query("commit");
  await counters.until("c", ({ context }) => context.count === 1);
  expect((await app.workflows.result(run)).status).toBe("completed");
  await untilQuiet(shop);
  expect(await doubleInTransaction(app, 21)).toBe(42);
  await eventually(() => expect(statements.map(partsIn)).toContainEqual(["workflow_survey"]));
});

it("a replica without actors and workflows asks only for tasks", async () => {
  const { pool, statements } = countedPool(server.connectionString);
  const tasks = double.handler(({ input }) => 2 * input);
  await using app = await startApp({ name: "shop", storage: pool, schema: "only_tasks", tasks });
  await untilQuiet({ statements }, ["task_inbox"]);
  expect(new Set(statements.flatMap(partsIn))).toEqual(new Set(["task_inbox"]));
  expect(await doubleInTransaction(app, 21)).toBe(42);
});

it.each([
  ["locked", "begin; lock table locked.workflow_states"],
  ["missing", "alter table missing.workflow_orchestrators rename to elsewhere"],
])("a %s table of the workflows does not hold up the tasks", async (schema, trouble) => {
  await using shop = await openShop(schema, { logger: recorder().logger });
  await untilQuiet(shop);
  const admin = await connect();
  await admin.query(trouble);
  expect(await doubleInTransaction(shop.app, 21)).toBe(42);
  await admin.query("rollback");
});

it("a sleeping run makes the poll active only shortly before it is due", async () => {
  await using shop = await openShop("sleeping");
  await shop.app.workflows.start(nap);
  const dueMs = Date.now() + 3_600_000;
  await untilQuiet(shop);
  const { pool } = countedPool(server.connectionString);
  await using state = postgresState({ pool, schema: "sleeping" });
  const poll = Object.assign(workPollOf(pool), { activeMs: 0 });
  const stayActive = vi.spyOn(poll, "stayActive");
  const peer = { id: "peer", types: [], hasRoom: false };
  await state.survey(peer, dueMs - 60_000);
  expect(stayActive).not.toHaveBeenCalled();
  expect((await state.survey(peer, dueMs - 1_900)).owned).toEqual([]);
  expect(stayActive).toHaveBeenCalled();
});

it("a replica that changes a run ends the quiet poll of the replicas that execute runs", async () => {
  await using worker = await openShop("announced");
  const { pool } = countedPool(server.connectionString);
  workPollOf(pool).activeMs = ACTIVE_MS;
  await using web = await startApp({ name: "shop", storage: pool, schema: "announced" });
  const steps = [...nap.steps, { id: "approve", signal: "approved", dependencies: ["sleep"] }];
  const run = await web.workflows.start(steps);
  await untilQuiet(worker);
  // The run sleeps on, so the worker's own poll finds no sign of work.
  await web.workflows.signal(run, "approved", 1);
  await eventually(() => expect(worker.statements.map(partsIn)).toContainEqual(["workflow_survey"]));
});

it("an idle standby reads the log about once for each heartbeat, and takes over when the root stops", async () => {
  const setUp = { failoverMs: 3_000 };
  await using root = await openShop("standby", setUp);
  await using standby = await openShop("standby", setUp);
  const count = ({ statements }: Shop, name: string) => statements.filter((text) => text.includes(name)).length;
  await eventually(async () => {
    root.statements.length = 0;
    standby.statements.length = 0;
    await eventually(() => expect(count(root, "log_append")).toBeGreaterThanOrEqual(6));
    expect(count(standby, "log_read")).toBeGreaterThan(0);
    expect(count(standby, "log_read")).toBeLessThanOrEqual(count(root, "log_append") + 2);
  });
  await root.app.stop();
  expect(await doubleInTransaction(standby.app, 21)).toBe(42);
  expect(standby.app.isRoot).toBe(true);
});
