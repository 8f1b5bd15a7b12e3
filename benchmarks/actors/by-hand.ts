/** What an application would write without this library: one bare UPDATE, or a lock, a restore and a save. */
import { Pool } from "pg";
import * as xstate from "xstate";
import type { Send } from "./load.js";
import { ADD, type Contents, orderMachine } from "./order.js";

export interface Sender extends AsyncDisposable {
  readonly send: Send;
}

/** Each variant and size has a table of its own. The pool has the default size of 10, as that of `postgresActors` does. */
export async function byHand(
  variant: "bare" | "by_hand",
  connectionString: string,
  ids: readonly string[],
  contents?: Contents,
): Promise<Sender> {
  const table = contents === undefined ? variant : `${variant}_large`;
  const machine = orderMachine(xstate, contents);
  const pool = new Pool({ connectionString }).on("error", () => {});
  const initial = JSON.stringify(xstate.createActor(machine).getPersistedSnapshot());
  const update = `update ${table} set snapshot = $2, revision = revision + 1 where id = $1`;
  await pool.query(`create table ${table} (id text primary key, revision bigint not null, snapshot text not null)`);
  await pool.query(`insert into ${table} select unnest($1::text[]), 1, $2`, [ids, initial]);
  const step: Send = async (id) => {
    const client = await pool.connect();
    try {
      await client.query("begin");
      const { rows } = await client.query<{ snapshot: string }>(
        `select snapshot from ${table} where id = $1 for update`,
        [id],
      );
      await client.query(update, [id, afterEvent(machine, rows[0]?.snapshot ?? "")]);
      await client.query("commit");
    } finally {
      client.release();
    }
  };
  return {
    send: variant === "bare" ? (id) => pool.query(update, [id, initial]) : step,
    [Symbol.asyncDispose]: () => pool.end(),
  };
}

function afterEvent(machine: ReturnType<typeof orderMachine>, stored: string): string {
  const actor = xstate.createActor(machine, { snapshot: JSON.parse(stored) as xstate.Snapshot<unknown> }).start();
  actor.send(ADD);
  const next = JSON.stringify(actor.getPersistedSnapshot());
  actor.stop();
  return next;
}
