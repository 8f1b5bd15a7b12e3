/** Posts and signals in the application's transactions. */
import { readFileSync } from "node:fs";
import { runInNewContext } from "node:vm";
import { Pool, type PoolClient } from "pg";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { createMachine } from "xstate";
import { actorKind, postgresActors, sendToActor } from "../../src/actors.js";
import { type App, startApp } from "../../src/app.js";
import { postgresBacklog } from "../../src/postgres.js";
import { partsOf } from "../../src/tasks/backlog/table.js";
import { SkippingClock } from "../../src/testing/index.js";
import { recorder } from "../app/shop.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { approval, salesUpTo, sold, startTills, till } from "./till.js";

const { logger, warnings } = recorder();
let postgres: Postgres;
let storage: string;
let pool: Pool;
let app: App;

beforeAll(async () => {
  postgres = await startPostgres(await findPostgres());
  storage = postgres.connectionString;
  pool = new Pool({ connectionString: storage }).on("error", () => {});
  app = await startTills({ storage, logger });
  return async () => {
    await app.stop();
    await pool.end();
    await postgres[Symbol.asyncDispose]();
  };
});

async function begin(statement = "begin", from: Pool = pool): Promise<PoolClient> {
  const transaction = await from.connect();
  onTestFinished(() => transaction.release(true));
  await transaction.query(statement);
  return transaction;
}

async function newTill(id: string) {
  const tills = app.actors.of(till);
  await tills.create(id);
  return (sale: unknown, transaction: PoolClient, idempotencyKey?: string) =>
    tills.post(id, sold(sale), { transaction, ...(idempotencyKey && { idempotencyKey }) });
}

async function count(table: string): Promise<number | null> {
  return (await pool.query(`select from fractal_tree.${table}`)).rowCount;
}

describe("a committed create", () => {
  it("is found by each call and message that follows the commit", async () => {
    const states = { open: { on: { pay: "paid" } }, paid: {} };
    const on = { tell: { actions: sendToActor("bill", "message", { type: "pay" }) } };
    const machine = createMachine({ context: ({ input }) => ({ input }), initial: "open", states, on });
    const bill = actorKind("bill", machine, { history: { keepMs: 60_000 } });
    await using own = await startApp({ name: "found", storage, schema: "found", actors: [bill], logger });
    const bills = own.actors.of(bill);
    await bills.create("sender");
    const found = { context: { input: "committed" } };
    const tell = () => bills.send("sender", { type: "tell" }).then(() => bills.until("message", "paid"));
    const calls: Readonly<Record<string, readonly [(id: string) => Promise<unknown>, object]>> = {
      get: [(id) => bills.get(id), found],
      send: [(id) => bills.send(id, { type: "pay" }), found],
      creatingSend: [(id) => bills.send(id, { type: "pay" }, { create: { input: "later" } }), found],
      create: [(id) => bills.create(id, "later"), { ...found, isDuplicate: true }],
      until: [(id) => bills.until(id, "open"), found],
      explain: [(id) => bills.explain(id), found],
      resume: [(id) => bills.resume(id), found],
      history: [(id) => bills.history(id), [{ source: "create" }]],
      delete: [async (id) => [await bills.delete(id), await bills.get(id)], [true, null]],
      message: [tell, found],
    };
    const transaction = await begin("select");
    for (const [id, [call, answer]] of Object.entries(calls)) {
      await transaction.query("begin");
      await bills.create(id, "committed", { transaction });
      await transaction.query("commit");
      expect({ [id]: await call(id) }).toMatchObject({ [id]: answer });
    }
  });
});

describe("post", () => {
  it("follows the commits, whatever their order, and an open transaction holds up no other", async () => {
    const post = await newTill("order");
    const [early, doomed, late] = [await begin("begin isolation level serializable"), await begin(), await begin()];
    await post("early", early);
    await post("doomed", doomed, "key");
    await post("late", late, "key");
    await late.query("commit");
    expect(await salesUpTo(app, "order", "late")).toEqual(["late"]);
    await doomed.query("rollback");
    await early.query("commit");
    expect(await salesUpTo(app, "order", "early")).toEqual(["late", "early"]);
    await expect.poll(() => count("actor_inbox")).toBe(0);
  });

  it("wins over a later deadline, also if no replica ran in between", async () => {
    const limitMs = 3_600_000;
    const clock = new SkippingClock();
    const machine = createMachine({
      initial: "new",
      states: {
        new: { on: { open: "open" } },
        open: { on: { pay: "paid" }, after: { [limitMs]: "expired" } },
        paid: {},
        expired: {},
      },
    });
    const order = actorKind("order", machine);
    const start = () => startApp({ name: "late", storage, schema: "late", actors: [order], logger, clock });
    const first = await start();
    const orders = first.actors.of(order);
    const transaction = await begin();
    for (const id of ["early", "none"]) await orders.create(id);
    await orders.post("early", { type: "pay" }, { transaction });
    for (const id of ["none", "early"]) await orders.send(id, { type: "open" });
    await first.stop();
    await transaction.query("commit");
    clock.skip(limitMs);
    await using second = await start();
    const valueOf = async (id: string) => (await second.actors.of(order).get(id))?.value;
    await expect.poll(() => Promise.all(["early", "none"].map(valueOf))).toEqual(["paid", "expired"]);
  });

  it("keeps the order of calls that are made at once, over pages that are bounded by count and by bytes", async () => {
    await newTill("burst");
    const transaction = await begin();
    const sales = Array.from({ length: 300 }, (_, sale) => sale);
    await using state = postgresActors({ connectionString: storage });
    const tills = app.actors.of(till, { state });
    const noteOf = (sale: number): string => "x".repeat(sale < 8 ? 100_000 : 0);
    await Promise.all(sales.map((sale) => tills.post("burst", { ...sold(sale), note: noteOf(sale) }, { transaction })));
    await transaction.query("commit");
    expect(await salesUpTo(app, "burst", 299)).toEqual(sales);
  });

  it("shares its idempotency keys with send", async () => {
    const id = "keys '\uFFFF";
    const post = await newTill(id);
    await app.actors.of(till).send(id, sold(1), { idempotencyKey: "sent" });
    const transaction = await begin();
    await post(2, transaction, "sent");
    for (const sale of [3, 4]) await post(sale, transaction, "posted \uFFFF");
    await post(5, transaction);
    await transaction.query("commit");
    expect(await salesUpTo(app, id, 5)).toEqual([1, 3, 5]);
    const repeated = await app.actors.of(till).send(id, sold(6), { idempotencyKey: "posted \uFFFF" });
    expect(repeated.isDuplicate).toBe(true);
  });

  it("to a missing actor becomes a dead letter, also from a replica that hosts no actors", async () => {
    await using caller = await startApp({ name: "shop", storage, canBeRoot: false });
    const transaction = await begin();
    await caller.actors.of(till).post("missing", sold(1), { transaction });
    await transaction.query("commit");
    await expect
      .poll(() => app.actors.of(till).deadLetters())
      .toMatchObject([{ to: { id: "missing" }, event: sold(1), reason: "the receiver does not exist" }]);
  });

  it("writes nothing if the transaction ends during the call", async () => {
    await newTill("ended");
    const client = await begin();
    const query = async (text: string, values?: unknown[]) => {
      if (/insert into|task_insert\(/.test(text)) await client.query("rollback");
      return client.query(text, values);
    };
    const tills = app.actors.of(till);
    await expect(tills.post("ended", sold(1), { transaction: { query } })).rejects.toThrow("transaction has ended");
    await client.query("begin");
    await tills.post("ended", sold(2), { transaction: client });
    await client.query("commit");
    expect(await salesUpTo(app, "ended", 2)).toEqual([2]);
  });

  it("rejects bad input, and leaves the transaction usable", async () => {
    const transaction = await begin();
    const tills = app.actors.of("till");
    await using inMemory = await startTills({ storage: "memory" });
    await expect(inMemory.actors.of(till).post("a", sold(1), { transaction })).rejects.toThrow("stored in PostgreSQL");
    await expect(app.actors.of("typo").post("a", sold(1), { transaction })).rejects.toThrow("check its name");
    await expect(tills.post("", sold(1), { transaction })).rejects.toThrow("id must be");
    await expect(tills.post("a", sold(1), {} as never)).rejects.toThrow("transaction must be");
    await expect(tills.post("a", sold(sold), { transaction })).rejects.toMatchObject({ code: "ACTOR_INVALID_EVENT" });
    const huge = sold("x".repeat(5_000_000));
    await expect(tills.post("a", huge, { transaction })).rejects.toMatchObject({ code: "ACTOR_TOO_LARGE" });
    expect((await transaction.query("select txid_current_if_assigned() as id")).rows).toEqual([{ id: null }]);
  });
});

describe("an actor's create", () => {
  it("takes effect with the commit, in order with the posts, and leaves an existing actor alone", async () => {
    const tills = app.actors.of(till);
    await tills.create("existing", ["old"]);
    const [transaction, doomed] = [await begin(), await begin()];
    await tills.create("doomed", ["new"], { transaction: doomed });
    await tills.post("created", sold("early"), { transaction });
    for (const id of ["created", "existing"]) {
      const calls = [
        tills.create(id, ["new"], { transaction }),
        tills.post(id, sold(1), { transaction }),
        tills.create(id, ["again"], { transaction }),
        tills.post(id, sold(2), { transaction }),
      ];
      expect(await Promise.all(calls)).toEqual(calls.map(() => undefined));
    }
    expect(await tills.get("created")).toBeNull();
    await doomed.query("rollback");
    await transaction.query("commit");
    await expect.poll(async () => (await tills.get("created"))?.context.sales).toEqual(["new", 1, 2]);
    expect(await salesUpTo(app, "existing", 2)).toEqual(["old", 1, 2]);
    expect(await tills.get("doomed")).toBeNull();
    const letters = await tills.deadLetters();
    expect(letters.filter(({ to }) => to.id === "created")).toMatchObject([{ event: sold("early") }]);
  });

  it("becomes a dead letter if its first step fails, and the id stays free", async () => {
    const tills = app.actors.of(till);
    const transaction = await begin();
    await tills.create("broken", 7 as never, { transaction });
    await tills.create("broken", ["second"], { transaction });
    await transaction.query("commit");
    await expect.poll(async () => (await tills.get("broken"))?.context.sales).toEqual(["second"]);
    expect((await tills.deadLetters()).filter(({ to }) => to.id === "broken")).toMatchObject([
      { event: { type: "create", input: 7 }, reason: expect.stringContaining("its creation failed") },
    ]);
  });

  it("rejects bad input, and leaves the transaction usable", async () => {
    const transaction = await begin();
    const tills = app.actors.of("till");
    await using inMemory = await startTills({ storage: "memory" });
    await expect(inMemory.actors.of(till).create("a", [], { transaction })).rejects.toThrow("stored in PostgreSQL");
    await expect(app.actors.of("typo").create("a", [], { transaction })).rejects.toThrow("check its name");
    await expect(tills.create("a", sold, { transaction })).rejects.toMatchObject({ code: "ACTOR_NOT_STORABLE" });
    await expect(tills.create("a", [], { transaction, timeoutMs: 1 } as never)).rejects.toThrow("timeoutMs");
    expect((await transaction.query("select txid_current_if_assigned() as id")).rows).toEqual([{ id: null }]);
  });
});

describe("signal", () => {
  it("is applied after the commit, and an open transaction does not lock its run", async () => {
    const id = await app.workflows.start("approval");
    const [doomed, transaction] = [await begin(), await begin()];
    await app.workflows.signal(id, "approved", "doomed", { transaction: doomed });
    await app.workflows.signal(id, "approved", "nul \0", { transaction, by: "ada" });
    await app.workflows.pause(id);
    await app.workflows.resume(id);
    expect((await app.workflows.get(id)).status).not.toBe("completed");
    await doomed.query("rollback");
    await transaction.query("commit");
    expect((await app.workflows.result(id)).steps["approve"]?.result).toBe("nul \0");
  });

  it("is applied once by two replicas, also to runs that the same transaction starts", async () => {
    await using _ = await startTills({ storage, logger, actors: [] });
    const transaction = await begin();
    const ids = Array.from({ length: 20 }, (_each, place) => `pair-${place}`);
    for (const id of ids) {
      await app.workflows.start(approval, { id, transaction });
      await app.workflows.signal(id, "approved", id, { transaction });
    }
    await transaction.query("commit");
    for (const id of ids) expect((await app.workflows.result(id)).steps["approve"]?.result).toBe(id);
    expect(await count("workflow_signals")).toBe(0);
    expect(warnings.filter(({ event }) => event === "workflows.signalDropped")).toEqual([]);
  });

  it("is rejected if the run cannot take it, and dropped with a warning if that changes before the commit", async () => {
    const id = await app.workflows.start("approval");
    const transaction = await begin();
    await expect(app.workflows.signal("none", "approved", 1, { transaction })).rejects.toThrow("there is no run");
    await expect(app.workflows.signal(id, "typo", 1, { transaction })).rejects.toThrow("it has no step");
    const pinned = { transaction, expectedVersion: 1 };
    await expect(app.workflows.signal(id, "approved", 1, pinned)).rejects.toThrow("left out when transaction is set");
    await app.workflows.signal(id, "approved", 1, { transaction });
    await app.workflows.cancel(id);
    await transaction.query("commit");
    await expect
      .poll(() => warnings.filter(({ event }) => event === "workflows.signalDropped"))
      .toMatchObject([{ runId: id }]);
    expect(await count("workflow_signals")).toBe(0);
  });
});

describe("the id or key of a task", () => {
  it("names the inbox's first row, wherever the table has stored it", async () => {
    await using backlog = postgresBacklog({ pool, schema: "repeated" });
    await backlog.migrate();
    await pool.query(`insert into repeated.task_inbox (number, id, key, task) overriding system value
      values (2, 'id', 'key', ''), (1, 'id', 'key', '')`);
    expect(await partsOf(backlog).table.find(["id"], ["key"])).toMatchObject([{ number: 1 }]);
  });
});

describe("the id of a run", () => {
  it("stays with the transaction that has committed it", async () => {
    const transaction = await begin();
    await app.workflows.start(approval, { id: "kept", tags: ["committed"], transaction });
    await transaction.query("commit");
    await app.workflows.start(approval, { id: "kept", tags: ["later"] });
    expect(await app.workflows.list({ tag: "committed" })).toMatchObject([{ id: "kept" }]);
  });
});

describe("an adapter that changes results", () => {
  const inCamelCase = (text: string): string => text.replaceAll(/_(\w)/g, (_, letter: string) => letter.toUpperCase());
  const parsed = (text: string): unknown => (/^[[{"\dt]/.test(text) ? JSON.parse(inCamelCase(text)) : text);
  const CHANGES: Record<string, (text: string) => unknown> = {
    "parses JSON and renames its keys": (text) => ({ json: parsed(text) }),
    "renames columns": (text) => ({ JSON: text }),
    "returns arrays": (text) => [text],
    "returns bytes": (text) => ({ json: new TextEncoder().encode(text) }),
  };

  function adapterOf(client: PoolClient, change: (text: string) => unknown) {
    return {
      query: async (text: string, values?: unknown[]) => ({
        rows: (await client.query<{ json: string }>(text, values)).rows.map(({ json }) => change(json)),
      }),
    };
  }

  it.for(Object.entries(CHANGES))("serves every call if it %s", async ([name, change]) => {
    const id = `an_id_${name.replaceAll(" ", "_")}`;
    await app.actors.of(till).create(id);
    const client = await begin();
    const transaction = adapterOf(client, change);
    await app.tasks.create({ type: "mail", id, input: id, transaction });
    await app.actors.of(till).post(id, sold(id), { transaction });
    await app.workflows.start("approval", { id, transaction });
    await app.workflows.start("approval", { id, transaction });
    await app.workflows.signal(id, "approved", id, { transaction });
    await client.query("commit");
    expect(await app.tasks.get(id)).toMatchObject({ input: id });
    expect(await salesUpTo(app, id, id)).toEqual([id]);
    expect((await app.workflows.result(id)).steps["approve"]?.result).toBe(id);
  });

  it("is rejected if it loses the text", async () => {
    const transaction = adapterOf(await begin(), () => ({ json: null }));
    await expect(app.tasks.create({ type: "mail", transaction })).rejects.toMatchObject({ code: "INVALID_OPTION" });
  });
});

describe("the check of a transaction", () => {
  /** What a post, a start and a signal reject with, and the id that the transaction would have after a write. */
  async function tryAll(transaction: Pick<PoolClient, "query">): Promise<unknown[]> {
    const errors = await Promise.all(
      [
        app.actors.of(till).post("a", sold(1), { transaction }),
        app.workflows.start(approval, { transaction }),
        app.workflows.signal("a", "approved", 1, { transaction }),
      ].map((call) => call.catch((error: unknown) => error)),
    );
    return [...errors, (await transaction.query("select txid_current_if_assigned() as id")).rows];
  }

  function rejected(problem: string): unknown[] {
    const error = { code: "INVALID_OPTION", message: expect.stringContaining(problem), value: undefined };
    return [error, error, error, [{ id: null }]];
  }

  it("rejects a pool, an adapter of a pool, and a client without BEGIN", async () => {
    expect(await tryAll(pool)).toMatchObject(rejected("not a pool"));
    expect(await tryAll({ query: pool.query.bind(pool) })).toMatchObject(rejected("outside a transaction"));
    expect(await tryAll(await begin("select"))).toMatchObject(rejected("outside a transaction"));
  });

  it("rejects a read-only transaction, and a role without privileges", async () => {
    expect(await tryAll(await begin("begin read only"))).toMatchObject(rejected("read-only"));
    await pool.query("create role tenant");
    expect(await tryAll(await begin("begin; set local role tenant"))).toMatchObject(rejected("lacks a privilege"));
  });

  it("rejects another database, even one with the same tables", async () => {
    await pool.query("create database other");
    const other = new Pool({ connectionString: storage.replace("/postgres?", "/other?") });
    onTestFinished(() => other.end());
    await postgresActors({ pool: other }).migrate();
    expect(await tryAll(await begin("begin", other))).toMatchObject(rejected("another database"));
  });

  it("accepts the same database after a restart of the server", async () => {
    const post = await newTill("restarted");
    await postgres.restart(0);
    const fresh = new Pool({ connectionString: storage });
    onTestFinished(() => fresh.end());
    const transaction = await begin("begin", fresh);
    await post(1, transaction);
    await transaction.query("commit");
    expect(await salesUpTo(app, "restarted", 1)).toEqual([1]);
  });
});

it("the guide's pool survives a checked-out client whose session the server ends", async () => {
  const guide = readFileSync(new URL("../../docs/guides/transactions.md", import.meta.url), "utf8");
  const printed = /^const pool = .*?(?=^const transaction)/ms.exec(guide)?.[0];
  const errors: unknown[] = [];
  const scope = { pg: { Pool }, storage, console: { error: (error: unknown) => errors.push(error) } };
  const ofGuide = runInNewContext(`${printed}; pool`, scope) as Pool;
  onTestFinished(() => ofGuide.end());
  const client = await begin("set idle_in_transaction_session_timeout = 1; begin", ofGuide);
  await expect.poll(() => errors).toContainEqual(expect.objectContaining({ code: "25P03" }));
  await expect(client.query("commit")).rejects.toThrow("not queryable");
});

it("warns when a result is awaited inside the transaction that creates its task", async () => {
  const own = recorder();
  const settings = { name: "early", storage, schema: "early", failoverMs: 600_000, tasks: { mail: () => "sent" } };
  await using early = await startApp({ ...settings, logger: own.logger });
  const transaction = await begin();
  const { id, result } = await early.tasks.create({ type: "mail", transaction });
  const waiting = result.then(String);
  const warnedOf = () => own.warnings.filter(({ event }) => event === "task.uncommitted");
  await expect.poll(warnedOf, { timeout: 30_000 }).toMatchObject([{ task: id, type: "mail" }]);
  await transaction.query("commit");
  expect(await waiting).toBe("sent");
});
