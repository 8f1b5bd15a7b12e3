// While a backup holds a snapshot, the thousandth event posted to an actor in a transaction costs the database about as much as the first ones did.
import { actorKind, startApp } from "fractal-tree/app";
import pg from "pg";
import { assign, createMachine } from "xstate";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const server = await postgresServer();
const connect = async (): Promise<pg.Client> => {
  const client = new pg.Client({ connectionString: server.connectionString }).on("error", () => {});
  await client.connect();
  return client;
};
const setUp = await connect();
await setUp.query("alter system set shared_preload_libraries = 'pg_stat_statements'");
await setUp.query("create extension pg_stat_statements");
await setUp.end();
server.stop();
server.start();

const add = assign({ readings: ({ context }) => context.readings + 1 });
const meter = actorKind("meter", createMachine({ context: { readings: 0 }, on: { read: { actions: add } } }));
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const app = await startApp({
  name: "grid",
  storage: server.connectionString,
  actors: [meter],
  logger,
  failoverMs: 30_000,
});
const meters = app.actors.of(meter);
await meters.create("m");
const [transaction, backup, monitor] = [await connect(), await connect(), await connect()];

let readings = 0;
async function report(more: number): Promise<void> {
  await transaction.query("begin");
  for (readings += more; more > 0; more--) await meters.post("m", { type: "read" }, { transaction });
  await transaction.query("commit");
  while ((await meters.get("m"))?.context.readings !== readings) await sleep(50);
}

async function blocksPerStatement(): Promise<number> {
  await monitor.query("select pg_stat_statements_reset()");
  for (let times = 0; times < 10; times++) await report(1);
  const { rows } = await monitor.query(
    "select sum(shared_blks_hit + shared_blks_read) / sum(calls) as blocks from pg_stat_statements",
  );
  return Math.round(Number(rows[0].blocks));
}

await report(1);
await backup.query("begin isolation level repeatable read read only; select 1");
const early = await blocksPerStatement();
await report(1_000);
const late = await blocksPerStatement();
verdict(late < 4 * early + 20, { blocksPerStatement: { early, late } });
