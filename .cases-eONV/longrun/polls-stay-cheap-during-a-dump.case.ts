// While pg_dump or a report holds a snapshot, an application with nothing to do does not read more and more for the events that it has already delivered.
import { actorKind, startApp } from "fractal-tree/app";
import pg from "pg";
import { assign, createMachine } from "xstate";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const POSTS = 1_000;
const server = await postgresServer();
const { connectionString } = server;
const connect = async (): Promise<pg.Client> => {
  const client = new pg.Client({ connectionString }).on("error", () => {});
  await client.connect();
  return client;
};
const count = assign({ sales: ({ context }) => context.sales + 1 });
const till = actorKind("till", createMachine({ context: { sales: 0 }, on: { sold: { actions: count } } }));
const quiet = { debug() {}, info() {}, warn() {}, error() {} };
const app = await startApp({
  name: "shop",
  storage: connectionString,
  actors: [till],
  logger: quiet,
  failoverMs: 30_000,
});
const tills = app.actors.of(till);
await tills.create("till");
const [transaction, dump, monitor] = [await connect(), await connect(), await connect()];

let sales = 0;
async function sell(more: number): Promise<void> {
  await transaction.query("begin");
  for (sales += more; more > 0; more--) await tills.post("till", { type: "sold" }, { transaction });
  await transaction.query("commit");
  while ((await tills.get("till"))?.context.sales !== sales) await sleep(100);
}

/** The server counts with a delay, so this takes the lowest of three periods. */
async function idleBlocksPerSecond(): Promise<number> {
  const statement =
    "select sum(heap_blks_hit + heap_blks_read + idx_blks_hit + idx_blks_read) as blocks from pg_statio_user_tables";
  const blocks = async (): Promise<number> => Number((await monitor.query(statement)).rows[0].blocks);
  const rates: number[] = [];
  while (rates.length < 3) {
    const before = await blocks();
    await sleep(3_000);
    rates.push(Math.round(((await blocks()) - before) / 3));
  }
  return Math.min(...rates);
}

await sell(1);
await dump.query("begin isolation level repeatable read read only; select 1");
await sell(POSTS);
const blocksPerSecond = await idleBlocksPerSecond();
verdict(blocksPerSecond < POSTS, { deliveredPosts: POSTS, idleBlocksPerSecond: blocksPerSecond });
