/**
 * Named definitions in PostgreSQL. One in format 2 is stored under its name followed by a line break and `2`, where
 * processes that cannot run it do not find it.
 *
 * Calls that arrive together share a statement. Writes lock their rows in one order, so that processes cannot deadlock.
 */
import type { WorkflowName } from "../../../machines/workflows/definition.js";
import { batched, givenRows } from "../../base/postgres/batched-rows.js";
import type { DefinedWorkflow } from "./state-manager.js";

/** Runs a statement as `queryJson` does. */
type Rows = <Row>(statement: string, values: unknown[]) => Promise<Row[]>;

interface Insertion {
  readonly definition: DefinedWorkflow;
  readonly format: number;
}

interface Lookup {
  readonly name: string;
  readonly which: number | "latest" | "all";
}

const OF_NAME = String.raw`d.name in (given.name, given.name || E'\n2')`;

export class PostgresDefinitions {
  readonly deployed = batched((names: readonly string[]) => this.#findDeployed(names));
  readonly markDeployed = batched((workflows: readonly Required<WorkflowName>[]) => this.#markAll(workflows));
  readonly #insert = batched((insertions: readonly Insertion[]) => this.#insertAll(insertions));
  readonly #read = batched((lookups: readonly Lookup[]) => this.#readAll(lookups));
  readonly #s: string;
  readonly #table: string;
  readonly #rows: Rows;

  constructor(schema: string, rows: Rows) {
    this.#s = schema;
    this.#table = `${schema}.workflow_definitions`;
    this.#rows = rows;
  }

  define(definition: DefinedWorkflow, format: number): Promise<boolean> {
    return this.#insert({ definition, format });
  }

  definitions(name: string, which: Lookup["which"]): Promise<readonly DefinedWorkflow[]> {
    return this.#read({ name, which });
  }

  /** Of several insertions of one version, the first wins. */
  async #insertAll(insertions: readonly Insertion[]): Promise<readonly boolean[]> {
    const given = givenRows(insertions.length, { name: "text", stored: "text", version: "bigint", definition: "text" });
    const places = await this.#rows<number>(
      `with missing as (select distinct on (name, version) * from ${given}
           where not exists (select from ${this.#table} d where ${OF_NAME} and d.version = given.version)
           order by name, version, place),
         inserted as (insert into ${this.#table} (name, version, definition)
           select stored, version, definition::json from missing order by stored, version
           on conflict do nothing returning name as stored, version)
       select place::text as json from missing join inserted using (stored, version)`,
      insertions.flatMap(({ definition, format }) => {
        const { name, version } = definition;
        return [name, format === 1 ? name : `${name}\n${format}`, version, JSON.stringify(definition)];
      }),
    );
    return insertions.map((_, place) => places.includes(place));
  }

  #readAll(lookups: readonly Lookup[]): Promise<readonly (readonly DefinedWorkflow[])[]> {
    return this.#rows<DefinedWorkflow[]>(
      `select to_json(array(select definition from ${this.#table} d
         where ${OF_NAME} and d.version = coalesce(given.version, d.version)
         order by d.version desc, d.name desc limit given.rows_max))::text as json
       from ${givenRows(lookups.length, { name: "text", version: "bigint", rows_max: "integer" })} order by place`,
      lookups.flatMap(({ name, which }) => [
        name,
        typeof which === "number" ? which : null,
        which === "all" ? null : 1,
      ]),
    );
  }

  async #findDeployed(names: readonly string[]): Promise<readonly (DefinedWorkflow | undefined)[]> {
    const announced = `select w->>'name' as name, max((w->>'version')::bigint) as version
      from ${this.#s}.workflow_orchestrators, jsonb_array_elements(peer->'workflows') w
      where alive_until > now() group by 1`;
    const rows = await this.#rows<DefinedWorkflow[]>(
      `select to_json(array(select definition from ${this.#table} d where ${OF_NAME}
         order by d.version = announced.version desc, deployed_at desc, d.version desc, d.name desc limit 1))::text as json
       from ${givenRows(names.length, { name: "text" })} left join (${announced}) announced using (name) order by place`,
      [...names],
    );
    return rows.map(([found]) => found);
  }

  async #markAll(workflows: readonly Required<WorkflowName>[]): Promise<readonly undefined[]> {
    await this.#rows(
      `update ${this.#table} set deployed_at = now() where (name, version) in (
         select d.name, d.version from ${this.#table} d, ${givenRows(workflows.length, { name: "text", version: "bigint" })}
         where ${OF_NAME} and d.version = given.version order by d.name, d.version for update of d)`,
      workflows.flatMap(({ name, version }) => [name, version]),
    );
    return workflows.map(() => undefined);
  }
}
