/** Lets an application log what happens to its schema. Its parts share a pool, which therefore identifies it. */
import { WARNING_NAME } from "../mishaps.js";
import type { SqlPool } from "./session.js";

export interface SchemaReports {
  /** A migration waits for another session. It is tried again until its database is closed. */
  blocked(error: Error): void;
  /** An optional object cannot be created. */
  incomplete(message: string): void;
}

const REPORTS = new WeakMap<SqlPool, SchemaReports>();

/** Applies to the databases that are created on the pool until the result is disposed. */
export function reportSchemaTo(pool: SqlPool, reports: SchemaReports): Disposable {
  REPORTS.set(pool, reports);
  return { [Symbol.dispose]: () => void REPORTS.delete(pool) };
}

export function schemaReportsOf(pool: SqlPool | undefined): SchemaReports | undefined {
  return pool && REPORTS.get(pool);
}

/** For a database without an application. */
export function warnOfIncompleteSchema(message: string): void {
  process.emitWarning(message, WARNING_NAME, "app.schemaIncomplete");
}
