/** What the demo's two processes share: the workflow, and where its state and its effects are. */
import { Checkout } from "../../../base/postgres/checkout.js";
import { createPool } from "../../../base/postgres/database.js";
import type { Node } from "../../../index.js";
import { stores } from "../../../services.js";
import { diamond, postgresState, type StateManager, storeState, type UserWrite } from "../../../workflows.js";

export const STEPS = diamond(
  "list",
  ["digest", { id: "measure", retry: { initialDelayMs: 100 } }, { id: "notes", allowFailure: true }],
  "report",
);

export interface Setting {
  readonly folder: string;
  /** Null for the tree's store. */
  readonly connectionString: string | null;
  /** Of this demo alone. */
  readonly schema: string;
}

/** What the orchestrator reports to the demo. */
export interface Told {
  readonly text: string;
  readonly pid: number;
  readonly cue?: "halfway" | "resumed";
}

export function stateOf(node: Node, { connectionString, schema }: Setting): StateManager {
  if (connectionString === null) return storeState(node);
  const state = postgresState({ connectionString, schema, leaseMs: 2_000 });
  node.onStop("state", () => state.close());
  return state;
}

/** Not idempotent: made twice, it counts twice. */
export function effectOf({ connectionString, schema }: Setting, step: string): UserWrite {
  if (connectionString === null) return { type: "put", key: `effects/${step}`, value: step };
  return { text: `insert into ${schema}.effects values ($1)`, values: [step] };
}

export function preparations({ connectionString, schema }: Setting): readonly UserWrite[] {
  return connectionString === null ? [] : [{ text: `create table ${schema}.effects (step text)` }];
}

/** How often that of each step was written. */
export async function countEffects(
  node: Node,
  { connectionString, schema }: Setting,
): Promise<Readonly<Record<string, number>>> {
  const rows =
    connectionString === null
      ? (await stores(node).list("effects/")).entries.map(({ value, version }) => [value, version])
      : await query(
          connectionString,
          `select step, count(*)::integer from ${schema}.effects group by step order by step`,
        );
  return Object.fromEntries(rows as [string, number][]);
}

export async function clearUp({ connectionString, schema }: Setting): Promise<void> {
  if (connectionString !== null) await query(connectionString, `drop schema if exists ${schema} cascade`);
}

async function query(connectionString: string, text: string): Promise<unknown[][]> {
  const pool = await createPool(connectionString, 1);
  try {
    const checkout = await Checkout.from(pool, 30_000);
    const { rows } = await checkout.query(text).finally(() => checkout.release(true));
    return rows.map((row) => Object.values(row as Record<string, unknown>));
  } finally {
    await pool.end();
  }
}
