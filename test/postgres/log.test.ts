/** `postgresLog` on a real server. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import { Pool, type PoolConfig } from "pg";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { backupLog, elect, type Log, memoryLog, restoreLog, type Term } from "../../src/index.js";
import type { OpenLog } from "../../src/log/log.js";
import { encodeRecord } from "../../src/log/record-codec.js";
import { postgresLog, type PostgresLog, type PostgresLogOptions } from "../../src/postgres.js";
import { isOutage, toStateError } from "../../src/base/postgres/errors.js";
import { describeLog } from "../log/conformance.js";
import { eventually } from "../support/eventually.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { startTcpProxy } from "../support/servers/tcp-proxy.js";

let programs: string;
let server: Postgres;
let admin: Pool;

beforeAll(async () => {
  programs = await findPostgres();
  server = await startPostgres(programs);
  admin = new Pool({ connectionString: server.connectionString }).on("error", () => {});
  return () => admin.end().then(() => server[Symbol.asyncDispose]());
});

// The suite expects the first candidate to win, so all share one connection, which runs their statements in order.
describeLog("PostgreSQL", async () => {
  const shared = postgresLog({ connectionString: server.connectionString, schema: "conformance", silenceMs: 2_000 });
  return {
    process: async () => {
      const opened: OpenLog[] = [];
      const open: Log["open"] = (name, reader) => {
        const log = shared.open(name, reader);
        opened.push(log);
        return log;
      };
      return { log: { ...shared, open }, kill: async () => void (await Promise.all(opened.map((log) => log.close()))) };
    },
    [Symbol.asyncDispose]: () => shared.close(),
  };
});

function logIn(schema: string, options: PostgresLogOptions = {}): PostgresLog {
  const address = options.pool === undefined ? { connectionString: server.connectionString } : {};
  const log = postgresLog({ ...address, schema, silenceMs: 300, ...options });
  onTestFinished(() => log.close());
  return log;
}

function poolWith(config: PoolConfig): Pool {
  const pool = new Pool({ connectionString: server.connectionString, ...config });
  onTestFinished(() => pool.end());
  return pool;
}

/** Opens a log, and keeps all that its reader is told. */
function record(log: Log, name = "shop") {
  const told = { records: [] as string[], resets: [] as string[], doubts: [] as number[], errors: [] as string[] };
  const open = log.open(name, {
    record: (bytes) => void told.records.push(Buffer.from(bytes).toString().trimEnd()),
    caughtUp: (doubtMs) => void told.doubts.push(doubtMs),
    reset: (reason) => (told.resets.push(reason), (told.records.length = 0)),
    failed: ({ message }) => void told.errors.push(message),
  });
  const append = async (...texts: string[]): Promise<void> => {
    for (const text of texts) open.append(Buffer.from(text));
    await eventually(() => expect(told.records.at(-1)).toBe(texts.at(-1)?.trimEnd()));
  };
  /** Sends the record again until it comes back, as a leader does. */
  const insist = (text: string): Promise<void> =>
    eventually(() => {
      if (!told.records.includes(text)) open.append(Buffer.from(text));
      expect(told.records).toContain(text);
    });
  return { ...told, open, append, insist };
}

function collectWarnings(): string[] {
  const messages: string[] = [];
  const listener = ({ message }: Error): void => void messages.push(message);
  process.on("warning", listener);
  onTestFinished(() => void process.off("warning", listener));
  return messages;
}

async function withTerm<Result>(log: Log, use: (term: Term) => Promise<Result>): Promise<Result> {
  await using election = elect("shop", { log });
  return await use((await election.next()).value as Term);
}

const rowsOf = (log: Log) => withTerm(log, (term) => term.decide((tables) => ({ result: [...tables.entries("t")] })));
const store = (log: Log, key: string, value: unknown) =>
  withTerm(log, (term) => term.decide(() => ({ changes: [{ table: "t", key, value }], result: null })));

it.each([
  ["off", "on"],
  ["local", "on"],
  ["remote_apply", "remote_apply"],
])("commits with synchronous_commit %s as %s, and leaves the session as it was", async (setting, expected) => {
  const s = `sync_${setting}`;
  const pool = poolWith({ max: 1, options: `-c synchronous_commit=${setting}` });
  const log = logIn(s, { pool });
  await log.migrate();
  await admin.query(`
    create table ${s}.seen (setting text);
    create function ${s}.note() returns trigger language plpgsql as
      $$ begin insert into ${s}.seen values (current_setting('synchronous_commit')); return null; end $$;
    create constraint trigger at_commit after insert on ${s}.log_records initially deferred
      for each row execute function ${s}.note()`);
  await record(log).append("a");
  expect((await admin.query(`select * from ${s}.seen`)).rows).toEqual([{ setting: expected }]);
  expect((await pool.query("show synchronous_commit")).rows).toEqual([{ synchronous_commit: setting }]);
});

it.each(["read committed", "serializable"])("gives concurrent writers one order, at the default %s", async (level) => {
  const pool = poolWith({ options: `-c default_transaction_isolation=${level.replace(" ", String.raw`\ `)}` });
  const writers = [0, 1, 2].map(() => record(logIn(level.replace(" ", "_"), { pool })));
  for (let round = 0; round < 10; round++) {
    for (const [id, { open }] of writers.entries()) open.append(Buffer.from(`${id}:${round}`));
    await eventually(() => expect(writers[round % 3]?.records).toContain(`${round % 3}:${round}`));
  }
  for (const { records } of writers) await eventually(() => expect(records).toHaveLength(30));
  for (const { records, errors } of writers) expect([records, errors]).toEqual([writers[0]?.records, []]);
});

describe("compaction", () => {
  it("deletes more records than one batch holds, and only those of its log", async () => {
    const log = logIn("compact");
    const [writer, other] = [record(log), record(log, "other")];
    await other.append("kept");
    await writer.append(...Array.from({ length: 2_500 }, (_, at) => `${at + 1}`));
    const whole = record(log);
    await eventually(() => expect(whole.doubts).toEqual([0]));
    expect(whole.records).toEqual(writer.records);
    writer.open.truncate(2_499);
    const left = "select convert_from(record, 'utf8') as text from compact.log_records order by 1";
    await expect
      .poll(async () => (await admin.query(left)).rows.map(({ text }) => text))
      .toEqual(["2499", "2500", "kept"]);
  });

  it("restarts a reader whose next records are hidden but not yet deleted", async () => {
    const reader = record(logIn("hidden"));
    await reader.append("a");
    await admin.query(`
      insert into hidden.log_records values ('shop', 2, 'x', 'b'), ('shop', 3, 'x', 'c');
      update hidden.logs set first = 3, last = 3, stamp = 'x'`);
    await eventually(() => expect(reader.doubts).toEqual([0, 0]));
    expect(reader).toMatchObject({ records: ["c"], resets: ["records were removed before they were read"] });
  });
});

it("reads large records in several pages", async () => {
  const log = logIn("large");
  const names = ["a", "b", "c", "d", "e", "f"];
  await record(log).append(...names.map((name) => name.padEnd(log.recordBytesMax)));
  const reader = record(log);
  await eventually(() => expect(reader.doubts).toEqual([0]));
  expect(reader.records).toEqual(names);
});

it.each([
  ["shorter", "delete from log_records where sequence = 2; update logs set last = 1, stamp = previous_stamp", ["a"]],
  [
    "rewritten",
    "update log_records set stamp = 'x', record = 'c' where sequence = 2; update logs set stamp = 'x'",
    ["a", "c"],
  ],
  ["empty", "delete from log_records; delete from logs", []],
])("reads a log again that has become %s, doubts its leader, and warns", async (schema, loss, records) => {
  const warnings = collectWarnings();
  const reader = record(logIn(schema));
  await reader.append("a");
  await reader.append("b");
  await admin.query(`set local search_path = ${schema}; ${loss}`);
  await eventually(() => expect(reader.doubts).toEqual([0, 300]));
  expect(reader).toMatchObject({ records, resets: ["the database has lost records"] });
  expect(warnings).toEqual([expect.stringContaining("the log shop has lost records")]);
});

it("is backed up and restored, also from and to another backend", async () => {
  const folder = mkdtempSync(join(tmpdir(), "fractal-tree-backup-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [source, between, target] = [logIn("source"), memoryLog(), logIn("target")];
  const value = "x".repeat(200_000);
  await store(source, "k", value);
  await backupLog("shop", { log: source, file: join(folder, "1") });
  await restoreLog(join(folder, "1"), { log: between });
  await backupLog("shop", { log: between, file: join(folder, "2") });
  await restoreLog(join(folder, "2"), { log: target });
  expect(await rowsOf(target)).toEqual([["k", value]]);
  await expect(restoreLog(join(folder, "2"), { log: source })).rejects.toMatchObject({ reason: "LOG_NOT_EMPTY" });
});

it("works on a user's pool of one connection with replaced type parsers, and leaves it open", async () => {
  const TEXT = 25;
  const getTypeParser = (oid: number) => (text: string) => (oid === TEXT ? text : "replaced");
  const pool = poolWith({ max: 1, types: { getTypeParser } });
  const log = logIn("parsers", { pool });
  await store(log, "k", new Uint8Array([0, 255]));
  expect(await rowsOf(log)).toEqual([["k", new Uint8Array([0, 255])]]);
  await log.close();
  expect((await pool.query("select 1 as one")).rows).toEqual([{ one: "replaced" }]);
});

it("opens the tables of format 1", async () => {
  const dump = join(import.meta.dirname, "frozen", "log-format-1.sql");
  execFileSync(join(programs, "psql"), ["-Xq", "-v", "ON_ERROR_STOP=1", "-f", dump, server.connectionString]);
  const log = logIn("format_1");
  await store(log, "new", true);
  expect(await rowsOf(log)).toEqual([
    ["count", 11],
    ["text", "größe ✓"],
    ["bytes", new Uint8Array([0, 255])],
    ["new", true],
  ]);
});

describe("errors", () => {
  it("reports missing tables, and goes on after migrate()", async () => {
    const log = logIn("manual", { autoMigrate: false });
    const reader = record(log);
    await eventually(() => expect(reader.errors[0]).toContain("call migrate()"));
    await log.migrate();
    await reader.insist("a");
  });

  it("reports a missing database without the password", async () => {
    const connectionString = `postgresql://test:hunter2@localhost/hunter2?host=${server.folder}`;
    const { errors } = record(logIn("none", { connectionString }));
    await eventually(() => expect(errors[0]).toContain('database "***" does not exist; create the database'));
  });

  it("warns once of a database that answers reads but rejects writes", async () => {
    const warnings = collectWarnings();
    await logIn("read_only").migrate();
    const reader = record(logIn("read_only", { pool: poolWith({ options: "-c default_transaction_read_only=on" }) }));
    await eventually(() => {
      reader.open.append(Buffer.from("a"));
      expect(warnings).toEqual([expect.stringMatching(/the log shop waits for PostgreSQL.*read-only/)]);
    });
    expect(reader).toMatchObject({ records: [], errors: [] });
  });

  it.each([["postgresql://a:hunter2@db"], [{ url: "postgresql://a:hunter2@db" }], [new URL("pg://a:hunter2@db")]])(
    "rejects wrong options without the password (%#)",
    async (options) => {
      const error: unknown = await (async () => postgresLog(options as never))().catch((thrown: unknown) => thrown);
      expect(error).toMatchObject({ code: "INVALID_OPTION" });
      expect(inspect(error)).not.toContain("hunter2");
    },
  );

  it.each([
    ["ECONNREFUSED", "connect ECONNREFUSED 127.0.0.1:5432", true],
    ["ENOENT", "connect ENOENT /run/postgresql/.s.PGSQL.5432", true],
    ["57P03", "the database system is starting up", true],
    ["08P01", "server conn crashed?", true],
    ["08P01", "no such database: shop", false],
    ["08P01", "SASL authentication failed", false],
    ["ENOENT", "ENOENT: no such file or directory, open 'root.crt'", false],
    ["EACCES", "EACCES: permission denied, open 'client.key'", false],
    ["42501", "permission denied for table logs", false],
  ])("takes %s (%s) for an outage: %s", (code, message, expected) => {
    expect(isOutage(toStateError(Object.assign(new Error(message), { code }), []))).toBe(expected);
  });
});

it("replaces a connection that falls silent, and one that is silent from its start", async () => {
  const proxy = await startTcpProxy(`${server.folder}/.s.PGSQL.5432`);
  onTestFinished(() => proxy.close());
  const connectionString = `postgresql://test@127.0.0.1:${proxy.port}/postgres`;
  const running = record(logIn("silent", { connectionString }));
  await running.append("a");
  const pool = poolWith({ connectionString });
  await pool.query("select");
  proxy.freeze();
  const warnings = collectWarnings();
  const starting = record(logIn("silent", { pool }));
  await Promise.all([running.insist("b"), starting.insist("c")]);
  expect([running.errors, running.resets, starting.errors, warnings]).toEqual([[], [], [], []]);
});

it("goes on after a crash of the server, without an error or a reset", async () => {
  const warnings = collectWarnings();
  const reader = record(logIn("restart"));
  await reader.append("a");
  await server.crash();
  await eventually(() => expect(warnings).toEqual([expect.stringContaining("the log shop waits for PostgreSQL")]));
  await server.restart(0);
  await reader.insist("b");
  expect(reader).toMatchObject({ errors: [], resets: [], doubts: [0] });
  expect([...new Set(reader.records)]).toEqual(["a", "b"]);
});

it("reads nothing from a standby, which may lack records, until it is promoted", async () => {
  const log = logIn("standby");
  await record(log).append("a");
  await log.close();
  writeFileSync(join(server.folder, "data", "standby.signal"), "");
  await server.restart(0);
  const warnings = collectWarnings();
  const reader = record(logIn("standby"));
  await eventually(() => expect(warnings).toEqual([expect.stringContaining("connect to the primary")]));
  expect(reader).toMatchObject({ records: [], doubts: [], errors: [] });
  await eventually(() => admin.query("select pg_promote(false)"));
  await eventually(() => expect(reader.records).toEqual(["a"]));
});

describe("with slow commits", () => {
  it("drops a standby's question that the append in flight answers, and writes one that nothing answers", async () => {
    const leader = record(logIn("slow"));
    await leader.append("first");
    await admin.query(`
      create function slow.hold() returns trigger language plpgsql as
        $$ begin perform pg_advisory_xact_lock(7); return null; end $$;
      create trigger hold after insert on slow.log_records execute function slow.hold()`);
    const ignore = (): void => {};
    let reads = 0;
    const reader = { isHolder: false, record: () => void reads++, caughtUp: ignore, reset: ignore, failed: ignore };
    const standby = logIn("slow").open("shop", reader);
    await eventually(() => expect(reads).toBe(1));
    const waiting = (count: number): Promise<void> =>
      eventually(async () =>
        expect((await admin.query("select from pg_locks where not granted")).rowCount).toBe(count),
      );
    const gate = poolWith({ max: 1 });
    await gate.query("select pg_advisory_lock(7)");
    leader.open.append(Buffer.from("second"));
    await waiting(1);
    standby.append(encodeRecord({ kind: "ask", by: "answered" }));
    await waiting(2);
    await gate.query("select pg_advisory_unlock(7)");
    await eventually(() => expect(reads).toBeGreaterThan(1));
    standby.append(encodeRecord({ kind: "ask", by: "open" }));
    await eventually(() => expect(leader.records.at(-1)).toContain("open"));
    expect(leader.records).toHaveLength(3);
  });

  it("waits for no disk to remove records", async () => {
    const leader = record(logIn("removal", { pool: poolWith({ options: "-c synchronous_commit=on" }) }));
    await leader.append("first", "second");
    await admin.query(`
      create table removal.seen (setting text);
      create function removal.note() returns trigger language plpgsql as
        $$ begin insert into removal.seen values (current_setting('synchronous_commit')); return null; end $$;
      create trigger note after update on removal.logs execute function removal.note();
      create trigger note after delete on removal.log_records execute function removal.note()`);
    leader.open.truncate(2);
    const settings = async (): Promise<unknown[]> => (await admin.query("select * from removal.seen")).rows;
    await eventually(async () => expect(await settings()).toEqual([{ setting: "off" }, { setting: "off" }]));
  });
});
