/** Logs what holds up or limits the migrations of a replica. */
import { WaitTimeoutError } from "../../base/errors.js";
import type { SchemaReports } from "../../base/postgres/schema-reports.js";
import type { ResolvedAppOptions } from "../options/options.js";

export class SchemaLog implements SchemaReports {
  readonly #options: ResolvedAppOptions;
  #blocked: Error | undefined;

  constructor(options: ResolvedAppOptions) {
    this.#options = options;
  }

  blocked(error: Error): void {
    const { name, logger } = this.#options;
    if (this.#blocked === undefined)
      logger.warn({ event: "app.waiting", app: name }, `${name} waits: ${error.message}`);
    this.#blocked = error;
  }

  incomplete(message: string): void {
    const { name, logger } = this.#options;
    logger.warn({ event: "app.schemaIncomplete", app: name }, message);
  }

  /** Replaces the timeout of a start by the error that names the blocking session. */
  explain(error: unknown): unknown {
    return error instanceof WaitTimeoutError ? (this.#blocked ?? error) : error;
  }
}
