/**
 * Named definitions in PostgreSQL. One in format 2 is stored under its name followed by a line break and `2`, where
 * processes that cannot run it do not find it.
 */
import type { WorkflowName } from "../../../machines/workflows/definition.js";
import type { DefinedWorkflow } from "./state-manager.js";

/** Runs a statement as `queryJson` does. */
type Rows = <Row>(statement: string, values: unknown[]) => Promise<Row[]>;

const OF_NAME = String.raw`name in ($1, $1 || E'\n2')`;

export class PostgresDefinitions {
  readonly #s: string;
  readonly #rows: Rows;

  constructor(schema: string, rows: Rows) {
    this.#s = schema;
    this.#rows = rows;
  }

  async define(definition: DefinedWorkflow, format: number): Promise<boolean> {
    const { name, version } = definition;
    const table = `${this.#s}.workflow_definitions`;
    const rows = await this.#rows(
      `insert into ${table} (name, version, definition) select $2, $3, $4
       where not exists (select from ${table} where ${OF_NAME} and version = $3)
       on conflict do nothing returning '1'::text as json`,
      [name, format === 1 ? name : `${name}\n${format}`, version, JSON.stringify(definition)],
    );
    return rows.length > 0;
  }

  definitions(name: string, which: number | "latest" | "all"): Promise<readonly DefinedWorkflow[]> {
    return this.#rows<DefinedWorkflow>(
      `select definition::text as json from ${this.#s}.workflow_definitions
       where ${OF_NAME} and version = coalesce($2::bigint, version) order by version desc, name desc limit $3`,
      [name, typeof which === "number" ? which : null, which === "all" ? null : 1],
    );
  }

  async deployed(name: string): Promise<DefinedWorkflow | undefined> {
    const announced = `select max((w->>'version')::bigint)
      from ${this.#s}.workflow_orchestrators, jsonb_array_elements(peer->'workflows') w
      where alive_until > now() and w->>'name' = $1`;
    const [found] = await this.#rows<DefinedWorkflow>(
      `select definition::text as json from ${this.#s}.workflow_definitions where ${OF_NAME}
       order by version = (${announced}) desc, deployed_at desc, version desc, name desc limit 1`,
      [name],
    );
    return found;
  }

  async markDeployed({ name, version }: Required<WorkflowName>): Promise<void> {
    await this.#rows(
      `update ${this.#s}.workflow_definitions set deployed_at = now() where ${OF_NAME} and version = $2`,
      [name, version],
    );
  }
}
