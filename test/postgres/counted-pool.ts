/** A pool that records the statements of its connections. */
import { Pool } from "pg";
import { onTestFinished } from "vitest";

export function countedPool(connectionString: string): { readonly pool: Pool; readonly statements: string[] } {
  const statements: string[] = [];
  const pool = new Pool({ connectionString }).on("error", () => {});
  pool.on("connect", (client) => {
    const query = client.query.bind(client) as (text: string, ...rest: unknown[]) => unknown;
    const counted = (text: string, ...rest: unknown[]): unknown => {
      statements.push(text);
      return query(text, ...rest);
    };
    Object.assign(client, { query: counted });
  });
  onTestFinished(() => pool.end());
  return { pool, statements };
}
