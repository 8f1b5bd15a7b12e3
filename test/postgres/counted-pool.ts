/** A pool that records the statements of its connections. */
import { Pool } from "pg";
import { onTestFinished } from "vitest";

interface CountedPool {
  readonly pool: Pool;
  readonly statements: string[];
  /** The parameters of the latest run of each statement. */
  readonly values: Map<string, unknown[]>;
}

export function countedPool(connectionString: string): CountedPool {
  const statements: string[] = [];
  const values = new Map<string, unknown[]>();
  const pool = new Pool({ connectionString }).on("error", () => {});
  pool.on("connect", (client) => {
    const query = client.query.bind(client) as (text: string, ...rest: unknown[]) => unknown;
    const counted = (text: string, ...rest: unknown[]): unknown => {
      statements.push(text);
      values.set(text, Array.isArray(rest[0]) ? rest[0] : []);
      return query(text, ...rest);
    };
    Object.assign(client, { query: counted });
  });
  onTestFinished(() => pool.end());
  return { pool, statements, values };
}
