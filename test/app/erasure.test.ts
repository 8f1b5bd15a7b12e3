/** Deleted means gone: the real files and tables are searched for a customer's data. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { Pool, type PoolClient } from "pg";
import { expect, it, onTestFinished, vi } from "vitest";
import { assign, createMachine } from "xstate";
import { actorKind, type App, type AppOptions, startApp, type TaskContext } from "../../src/app.js";
import { SkippingClock } from "../../src/testing/index.js";
import type { Timer } from "../../src/base/time/clock.js";
import { eventually } from "../support/eventually.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { recorder } from "./shop.js";

const HOUR_MS = 3_600_000;
const ADA = "ada@erased.example";
const BO = "bo@kept.example";

/** A real clock that can jump forward, which fires the timers that have become due. */
class HurriedClock extends SkippingClock {
  readonly #timers = new Map<Timer, { readonly callback: () => void; readonly atMs: number }>();
  #jumpedMs = 0;

  override now(): number {
    return super.now() + this.#jumpedMs;
  }

  override setTimeout(callback: () => void, delayMs: number): Timer {
    const timer = super.setTimeout(() => this.#fire(timer, callback), delayMs);
    this.#timers.set(timer, { callback, atMs: this.now() + delayMs });
    return timer;
  }

  override clearTimeout(timer: Timer): void {
    this.#timers.delete(timer);
    super.clearTimeout(timer);
  }

  jump(ms: number): void {
    this.#jumpedMs += ms;
    this.skip(ms);
    const due = Array.from(this.#timers).filter(([, { atMs }]) => atMs <= this.now());
    for (const [timer, { callback }] of due) this.#fire(timer, callback);
  }

  #fire(timer: Timer, callback: () => void): void {
    if (!this.#timers.has(timer)) return;
    this.clearTimeout(timer);
    callback();
  }
}

const customer = actorKind(
  "customer",
  createMachine({
    context: ({ input }) => ({ email: input as string }),
    on: { change: { actions: assign({ email: ({ event }) => event["email"] as string }) } },
  }),
  { history: {} },
);

function start(options: Omit<AppOptions, "name">): Promise<App> {
  const tasks = { email: ({ input, checkpoint }: TaskContext) => checkpoint(String(input), () => input) };
  const { logger } = recorder();
  return startApp({ name: "shop", actors: [customer], tasks, workflows: {}, logger, ...options });
}

type Write = (act: (options: { readonly transaction?: PoolClient }) => Promise<unknown>) => Promise<unknown>;

function inTransaction(pool: Pool): Write {
  return async (act) => {
    const transaction = await pool.connect();
    await transaction.query("begin");
    await act({ transaction }).finally(() => transaction.query("commit").finally(() => transaction.release()));
  };
}

/** Stores the address in an actor, its history, a task, its checkpoint and a run. */
async function store(app: App, id: string, email: string, write: Write = (act) => act({})): Promise<void> {
  await app.actors.of(customer).create(id, email);
  await app.actors.of(customer).send(id, { type: "change", email });
  await write((options) => app.tasks.create({ type: "email", input: email, id, ...options }));
  await eventually(async () => expect(await app.tasks.result(id)).toBe(email));
  await app.workflows.start([{ id: "approve", signal: "approval" }], { id, variables: { email } });
  await write((options) => app.workflows.signal(id, "approval", email, options));
  await app.workflows.result(id);
}

async function erase(app: App, id: string): Promise<void> {
  const deletions = [app.actors.of(customer).delete(id), app.tasks.delete(id), app.workflows.delete(id)];
  expect(await Promise.all(deletions)).toEqual([true, true, true]);
}

/** What `readBoth` returns when the first customer is erased and the second is intact. */
const KEPT = [null, { email: BO }, { email: BO }];

async function readBoth(app: App): Promise<unknown[]> {
  const customers = app.actors.of(customer);
  return [await customers.get("1"), (await customers.get("2"))?.context, (await app.workflows.get("2")).variables];
}

function newFolder(): string {
  const dir = mkdtempSync(join(tmpdir(), "fractal-tree-erasure-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return dir;
}

/** Returns an excerpt for each occurrence, so that a failure shows what holds the text. */
function filesWith(dir: string, text: string): string[] {
  const files = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map((file) => join(file.parentPath, file.name));
  const excerpt = new RegExp(`.{0,160}${text}`, "g");
  const textOf = (path: string): string => readFileSync(path, "latin1").replace(/[^ -~]+/g, " ");
  return paths.flatMap((path) => (textOf(path).match(excerpt) ?? []).map((found) => `${path}: ${found}`));
}

async function tablesWith(pool: Pool | PoolClient, text: string): Promise<string[]> {
  const { rows } = await pool.query<{ name: string }>(
    "select schemaname || '.' || tablename as name from pg_tables where schemaname !~ '^(pg_|information_)'",
  );
  const found: string[] = [];
  for (const { name } of rows) {
    const statement = `select from ${name} t where strpos(t::text, $1) > 0 or strpos(t::text, $2) > 0`;
    const { rowCount } = await pool.query(statement, [text, Buffer.from(text).toString("hex")]);
    if (rowCount !== 0) found.push(name);
  }
  return found;
}

interface Stream {
  readonly config: { readonly name: string };
  readonly state: { readonly first_seq: number; readonly last_seq: number };
}

async function streamsWith(servers: string, text: string): Promise<string[]> {
  const connection = await connect({ servers });
  await using _ = { [Symbol.asyncDispose]: () => connection.close() };
  const ask = async <Answer>(verb: string, body = {}): Promise<Answer> =>
    (await connection.request(`$JS.API.STREAM.${verb}`, JSON.stringify(body), { timeout: 30_000 })).json();
  const found: string[] = [];
  for (const { config, state } of (await ask<{ streams: Stream[] }>("LIST")).streams) {
    for (let seq = state.first_seq; seq <= state.last_seq; seq++) {
      const { message } = await ask<{ message?: { data: string } }>(`MSG.GET.${config.name}`, { seq });
      if (Buffer.from(message?.data ?? "", "base64").includes(text)) found.push(config.name);
    }
  }
  return found;
}

/** Lets at most a day pass in an idle application, until `find` finds nothing. */
async function expectGoneWithinDay(clock: HurriedClock, find: () => string[] | Promise<string[]>): Promise<void> {
  let jumps = 0;
  const check = async (): Promise<void> => {
    if (jumps++ < 8) clock.jump(3 * HOUR_MS);
    expect(await find()).toEqual([]);
  };
  await vi.waitFor(check, { timeout: PATIENCE_MS, interval: 1_000 });
}

it("erases a folder at a stop, and at the start after a crash", async () => {
  const [dir, crashed] = [newFolder(), newFolder()];
  const app = await start({ storage: `file:${dir}` });
  await Promise.all([store(app, "1", ADA), store(app, "2", BO)]);
  await erase(app, "1");
  cpSync(dir, crashed, { recursive: true, filter: (path) => !/lock/.test(path) });
  await app.stop();
  expect(filesWith(dir, ADA)).toEqual([]);
  expect(filesWith(crashed, ADA)).not.toEqual([]);
  for (const folder of [dir, crashed]) {
    await using again = await start({ storage: `file:${folder}` });
    await eventually(() => expect(filesWith(folder, ADA)).toEqual([]));
    expect(await readBoth(again)).toEqual(KEPT);
  }
});

it("erases deleted and expired data from the folder of an idle application", async () => {
  const [dir, clock] = [newFolder(), new HurriedClock()];
  await using app = await start({ storage: `file:${dir}`, clock });
  clock.jump(10_000);
  await Promise.all([store(app, "1", ADA), store(app, "2", BO)]);
  await (
    await app.tasks.create({ type: "email", input: ADA })
  ).result;
  await erase(app, "1");
  expect(filesWith(dir, ADA)).not.toEqual([]);
  await expectGoneWithinDay(clock, () => filesWith(dir, ADA));
  expect(await readBoth(app)).toEqual(KEPT);
});

it("erases the tables of an idle application, with the inboxes", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const [pool, clock] = [new Pool({ connectionString: postgres.connectionString }), new HurriedClock()];
  await using _ = { [Symbol.asyncDispose]: () => pool.end() };
  await using app = await start({ storage: postgres.connectionString, clock });
  clock.jump(10_000);
  await Promise.all([store(app, "1", ADA, inTransaction(pool)), store(app, "2", BO)]);
  // The replica empties the inbox soon after the commit, so only the transaction is sure to see the event there.
  await inTransaction(pool)(async (options) => {
    await app.actors.of(customer).post("1", { type: "change", email: ADA }, options as never);
    expect(await tablesWith(options.transaction ?? pool, ADA)).toContain("fractal_tree.actor_inbox");
  });
  await app.actors.of(customer).until("1", ({ revision }) => revision >= 3);
  expect(await tablesWith(pool, ADA)).toContain("fractal_tree.actors");
  await erase(app, "1");
  await expectGoneWithinDay(clock, () => tablesWith(pool, ADA));
  expect(await readBoth(app)).toEqual(KEPT);
});

it("erases the streams of an idle application", async () => {
  await using server = await startNatsServer({ jetstream: true });
  const clock = new HurriedClock();
  await using app = await start({ storage: "jetstream", nats: server.url, clock });
  clock.jump(10_000);
  await Promise.all([store(app, "1", ADA), store(app, "2", BO)]);
  await erase(app, "1");
  expect(await streamsWith(server.url, ADA)).not.toEqual([]);
  await expectGoneWithinDay(clock, () => streamsWith(server.url, ADA));
  expect(await readBoth(app)).toEqual(KEPT);
});
