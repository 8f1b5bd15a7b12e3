/** Workflows and guards on a PostgreSQL that the application has configured its own way. */
import { inspect } from "node:util";
import { Pool, type PoolConfig } from "pg";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { createNode, memoryTransport } from "../../src/index.js";
import { codeOf } from "../../src/base/mishaps.js";
import { toStateError } from "../../src/base/postgres/errors.js";
import { guardTable, guardTransaction } from "../../src/coordination/guards/postgres.js";
import { parallel, postgresState, type PostgresStateOptions, sequential, workflows } from "../../src/workflows.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

let connectionString: string;
let admin: Pool;

beforeAll(async () => {
  const postgres = await startPostgres(await findPostgres());
  ({ connectionString } = postgres);
  admin = new Pool({ connectionString }).on("error", () => {});
  return async () => {
    await admin.end();
    await postgres[Symbol.asyncDispose]();
  };
});

function poolWith(config: PoolConfig): Pool {
  const pool = new Pool({ connectionString, ...config }).on("error", () => {});
  onTestFinished(() => pool.end());
  return pool;
}

function orchestrator(options: PostgresStateOptions) {
  const [state, errors] = [postgresState(options), [] as unknown[]];
  const node = createNode({ path: "shop", transport: memoryTransport() });
  const flows = workflows(node, {
    state,
    pollMs: 20,
    executors: { a: () => 1, b: () => 2 },
    onError: (e) => errors.push(e),
  });
  onTestFinished(() => flows.close().then(() => state.close()));
  return { flows, state, errors };
}

const failureOf = (options: PostgresStateOptions): Promise<unknown> =>
  Promise.resolve()
    .then(() => postgresState(options).initialize())
    .catch((error: unknown) => error);

describe("the heartbeat", () => {
  it.each(["own", "user"])("is answered while work waits for every other connection of the %s pool", async (kind) => {
    const schema = `heartbeat_${kind}`;
    await using state = postgresState({
      schema,
      ...(kind === "own" ? { connectionString } : { pool: poolWith({ max: 3 }) }),
    });
    await state.initialize();
    const blocker = await admin.connect();
    await blocker.query(`begin; lock table ${schema}.workflow_state_history`);
    const reads = Array.from({ length: 30 }, () => state.changes("order", { from: 1, to: 1 }));
    await expect
      .poll(async () => (await admin.query("select from pg_locks where not granted")).rowCount)
      .toBeGreaterThan(1);
    expect((await state.survey({ id: "me", types: [], hasRoom: true }, 0)).peers).toHaveLength(1);
    await blocker.query("commit");
    blocker.release();
    expect((await Promise.all(reads)).flat()).toEqual([]);
  });
});

it("runs with type parsers that leave every value as text", async () => {
  const pool = poolWith({ types: { getTypeParser: () => (text: string) => text } });
  const { flows, errors } = orchestrator({ pool, schema: "parsers" });
  await flows.define({ name: "order", steps: sequential("a", "b") });
  const { id, output } = await flows.run("order", { writes: [{ text: "select 1" }] });
  expect([output, (await flows.get(id)).status, (await flows.history(id))[0]?.version]).toEqual([
    { b: 2 },
    "completed",
    1,
  ]);
  expect([await flows.delete(id), await flows.list(), errors]).toEqual([true, [], []]);
});

it("keeps its own statements at read committed, and users' writes at the application's level", async () => {
  const pool = poolWith({ options: "-c default_transaction_isolation=serializable" });
  const { flows, state } = orchestrator({ pool, schema: "strict" });
  let level: unknown;
  const id = await flows.create(parallel("a"), {
    writes: [async (sql) => ([level] = (await sql.query("show transaction_isolation")).rows)],
  });
  const rival = await admin.connect();
  await rival.query("begin; update strict.workflow_states set name = name");
  const reserving = state.reserve(id, { from: null, to: "me" });
  await expect.poll(async () => (await admin.query("select from pg_locks where not granted")).rowCount).toBe(1);
  await rival.query("commit");
  rival.release();
  expect([await reserving, level]).toEqual(["me", { transaction_isolation: "serializable" }]);
});

it("returns to the connection's own role after a write has switched role and search_path", async () => {
  await admin.query(`create role app; create role tenant; create role login login noinherit; grant app, tenant to login;
    create schema roles authorization app; create table notes (author text default current_user); grant insert on notes to tenant`);
  const pool = poolWith({
    connectionString: connectionString.replace("test@", "login@"),
    options: "-c role=app",
    max: 2,
  });
  const { flows } = orchestrator({ pool, schema: "roles" });
  for (const scope of ["local", "session"]) {
    const text = `set ${scope} role tenant; insert into notes default values; set local search_path = ''`;
    flows.register("a", ({ write }) => write({ text }));
    await flows.run(sequential("a", "b"));
  }
  expect((await admin.query("select author from notes")).rows).toEqual([{ author: "tenant" }, { author: "tenant" }]);
});

it("keeps the runs, definitions and orchestrators of two schemas apart", async () => {
  const [eu, us] = [orchestrator({ pool: admin, schema: "shop_eu" }), orchestrator({ pool: admin, schema: "shop" })];
  await eu.flows.define({ name: "order", steps: parallel("a") });
  await Promise.all([eu.flows.run("order", { id: "1" }), us.flows.run(parallel("b"), { id: "1" })]);
  expect([(await eu.flows.get("1")).output, (await us.flows.get("1")).output]).toEqual([{ a: 1 }, { b: 2 }]);
  await expect(us.flows.start("order")).rejects.toMatchObject({ code: "WORKFLOW_NOT_FOUND" });
  expect(await us.state.peers()).toHaveLength(1);
});

it("reads about as many pages for a survey among 20,000 sleeping runs as among one", async () => {
  const { flows } = orchestrator({ pool: admin, schema: "idle" });
  await flows.start([{ id: "nap", sleep: 86_400_000 }]);
  await flows.close();
  const pagesRead = async (): Promise<number> => {
    const client = await poolWith({}).connect();
    const survey = `explain (analyze, buffers, format json)
      select idle.workflow_survey('me', '{"id":"me","types":["a"],"readsFormat":6}', 60000, ${Date.now()}, 500)`;
    await client.query(survey); // plans its statements
    const { Plan } = (await client.query(survey)).rows[0]["QUERY PLAN"][0] as { Plan: Record<string, number> };
    client.release();
    return Number(Plan["Shared Hit Blocks"]) + Number(Plan["Shared Read Blocks"]);
  };
  const few = await pagesRead();
  await admin.query(`insert into idle.workflow_states
    select (jsonb_populate_record(w, jsonb_build_object('workflow_id', 'copy' || n))).* from idle.workflow_states w, generate_series(1, 20000) n`);
  const unanalyzed = await pagesRead();
  await admin.query("analyze idle.workflow_states");
  expect(Math.max(unanalyzed, await pagesRead())).toBeLessThan(2 * few);
});

describe("errors", () => {
  it.each([
    "postgresql://ada:hunter2@127.0.0.1:port/shop",
    "postgresql://ada:hunter2/x@127.0.0.1:1/shop",
    "postgresql://ada:hunter2@127.0.0.1:1/shop",
  ])("do not contain the password of %s", async (address) => {
    const error = await failureOf({ connectionString: address });
    expect(error).toMatchObject({ code: "STATE_UNAVAILABLE" });
    expect(inspect(error, { depth: 9 })).not.toContain("hunter2");
  });

  it("do not contain a password that the server repeats, or that was given in the wrong place", async () => {
    const repeated = await failureOf({
      connectionString: `${connectionString.replace("/postgres?", "/hunter2?")}&password=hunter2`,
    });
    const address = "postgresql://ada:hunter2@127.0.0.1:1/shop" as never;
    expect(String(repeated)).toContain("does not exist");
    expect(
      inspect([repeated, await failureOf(address), await failureOf({ pool: address })], { depth: 9 }),
    ).not.toContain("hunter2");
  });

  it("say that SSL has failed", async () => {
    expect(String(await failureOf({ connectionString: `${connectionString}&sslmode=verify-full` }))).toMatch(
      /SSL connection to PostgreSQL failed.*enable ssl on the server/,
    );
    const selfSigned = Object.assign(new Error("self-signed certificate"), { code: "DEPTH_ZERO_SELF_SIGNED_CERT" });
    expect(toStateError(selfSigned, []).message).toMatch(/SSL connection.*sslrootcert/);
  });
});

describe("the guard", () => {
  it("uses the table of its schema under any search_path, apart from other schemas", async () => {
    await admin.query(
      `create schema one; create schema two; ${guardTable({ schema: "one" })}; ${guardTable({ schema: "two" })}`,
    );
    const pool = poolWith({ options: "-c search_path=nowhere" });
    await guardTransaction(pool, "stock", 9, { schema: "one" });
    await guardTransaction(pool, "stock", 2, { schema: "two" });
    await expect(guardTransaction(pool, "stock", 2, { schema: "one" })).rejects.toMatchObject({ code: "STALE_TOKEN" });
  });

  it("uses a table without a format, and rejects a row in a later format", async () => {
    await admin.query("create table fractal_tree_tokens (name text primary key, token bigint not null)");
    await guardTransaction(admin, "stock", 1);
    await admin.query("alter table fractal_tree_tokens add format smallint default 2");
    await expect(guardTransaction(admin, "stock", 2)).rejects.toThrow("update fractal-tree");
  });
});

describe("a run in the caller's transaction", () => {
  it.each(["commit", "rollback"])(
    "shares the fate of the caller's row at a %s, with a pool of one connection",
    async (end) => {
      const [pool, schema] = [poolWith({ max: 1 }), `caller_${end}`];
      const { flows } = orchestrator({ pool, schema });
      await flows.define({ name: "order", steps: sequential("a", "b") });
      await pool.query(`create table ${schema}.orders (id text)`);
      const transaction = await pool.connect();
      await transaction.query(`begin; insert into ${schema}.orders values ('1')`);
      const writes = [{ text: `insert into ${schema}.orders values ('2')` }];
      for (const _ of ["first", "repeated"]) await flows.start("order", { id: "1", transaction, writes });
      expect((await admin.query(`select from ${schema}.workflow_states`)).rowCount).toBe(0);
      await transaction.query(end);
      transaction.release();
      const outcome = await flows.result("1").then(({ status }) => status, codeOf);
      const { rowCount } = await admin.query(`select from ${schema}.orders`);
      expect([outcome, rowCount]).toEqual(end === "commit" ? ["completed", 2] : ["WORKFLOW_NOT_FOUND", 0]);
    },
  );

  it("rejects a client that has not begun a transaction", async () => {
    const { flows } = orchestrator({ pool: admin, schema: "caller_idle" });
    const transaction = await admin.connect();
    await expect(flows.start(parallel("a"), { transaction }).finally(() => transaction.release())).rejects.toThrow(
      "BEGIN",
    );
    expect(await flows.list()).toEqual([]);
  });

  it("rejects a pool, which would commit each statement by itself", async () => {
    const { flows } = orchestrator({ pool: admin, schema: "caller_pool" });
    await expect(flows.start(parallel("a"), { transaction: admin })).rejects.toThrow("not a pool");
  });
});
