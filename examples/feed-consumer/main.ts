// A singleton that polls a feed of orders, and creates a durable actor for each, exactly once.
// It needs PostgreSQL in DATABASE_URL, with the table of cursors.sql. `FEED_URL?after=N` must answer `{ ids, next }`.
import { setTimeout as sleep } from "node:timers/promises";
import { actorKind, type App, startApp, stopOnSignals } from "fractal-tree/app";
import { GUARD_TABLE, guardTransaction } from "fractal-tree/services";
import { Pool, type PoolClient } from "pg";
import { createMachine, fromPromise } from "xstate";

const order = actorKind("order", createMachine({ initial: "received", states: { received: {} } }));

const storage = process.env["DATABASE_URL"];
const pool = new Pool({ connectionString: storage, idle_in_transaction_session_timeout: 5_000 });
pool.on("error", console.error); // a connection has ended while it was idle
pool.on("connect", (client) => client.on("error", console.error)); // or while it was checked out
await pool.query(GUARD_TABLE);

async function fenced<Result>(token: number, work: (transaction: PoolClient) => Promise<Result>): Promise<Result> {
  const transaction = await pool.connect();
  try {
    await transaction.query("begin");
    await guardTransaction(transaction, "feed", token); // throws StaleTokenError once a successor has been here
    const result = await work(transaction);
    await transaction.query("commit");
    transaction.release();
    return result;
  } catch (error) {
    transaction.release(true); // closing the connection rolls back
    throw error;
  }
}

async function consume(app: App, token: number, signal: AbortSignal): Promise<void> {
  // This read is fenced too, so that the predecessor cannot move the cursor afterwards.
  const { rows } = await fenced(token, (sql) => sql.query("select position from cursors where name = 'feed'"));
  let cursor = Number(rows[0].position);
  while (!signal.aborted) {
    const response = await fetch(`${process.env["FEED_URL"]}?after=${cursor}`, { signal });
    if (!response.ok) throw new Error(`the feed answered with status ${response.status}`);
    const { ids, next } = (await response.json()) as { ids: string[]; next: number };
    await fenced(token, async (transaction) => {
      for (const id of ids) await app.actors.of(order).create(id, undefined, { transaction });
      await transaction.query("update cursors set position = $1 where name = 'feed'", [next]);
    });
    cursor = next;
    if (ids.length === 0) await sleep(1_000, null, { signal });
  }
}

const feed = (app: App) =>
  createMachine({
    types: { input: {} as { token: number }, context: {} as { token: number } },
    context: ({ input }) => input,
    invoke: {
      src: fromPromise<void, number>(({ input, signal }) => consume(app, input, signal)),
      input: ({ context }) => context.token,
    },
  });

const shop = await startApp({
  name: "shop",
  storage,
  actors: [order],
  children: (app) => [{ id: "feed", machine: feed(app), singleton: true, input: ({ token }) => ({ token }) }],
});
stopOnSignals(shop);
await shop.ended;
await pool.end();
