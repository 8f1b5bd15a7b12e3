/** The part of the `pg` package that this library uses, and how results are read. */

/** A client of `pg`, or any object with the same `query` method. */
export interface SqlSession {
  query(text: string, values?: unknown[]): Promise<{ readonly rows: readonly unknown[] }>;
}

/** A client that was checked out of a pool. */
export interface SqlConnection extends SqlSession {
  release(isBroken?: boolean): void;
  on(event: "error", listener: () => void): unknown;
  off(event: "error", listener: () => void): unknown;
}

/** A `Pool` of `pg`. */
export interface SqlPool {
  connect(): Promise<SqlConnection>;
  end(): Promise<void>;
}

/**
 * Runs a statement whose rows have one column, `json`, of type text, and parses each row.
 * Results travel as text because the application may have replaced the parsers of `pg` for every other type.
 */
export async function queryJson<Row>(session: SqlSession, statement: string, values: unknown[] = []): Promise<Row[]> {
  const { rows } = await session.query(statement, values);
  return rows.map((row) => JSON.parse((row as { readonly json: string }).json) as Row);
}
