/** The kinds' records of their initial context. They are counters of the shard -2, so they need no migration. */
import { batched } from "../../../base/postgres/batched-rows.js";
import type { ContextRecord } from "../state.js";
import { fromText, toJsonList } from "./encoding.js";
import type { Statements } from "./statements.js";

const SHARD = -2;
/** Every record has this counter. Each field has one whose name begins with `FIELD`. */
const MIGRATE = "migrate";
const FIELD = "field:";

interface KindContext extends ContextRecord {
  readonly kind: string;
}

/** Kinds that are hosted together share the statements. */
export class ContextRecords {
  readonly read = batched((kinds: readonly string[]) => this.#readAll(kinds));
  readonly write = batched((records: readonly KindContext[]) => this.#writeAll(records));
  readonly #sql: Statements;

  constructor(sql: Statements) {
    this.#sql = sql;
  }

  async #readAll(kinds: readonly string[]): Promise<readonly (ContextRecord | null)[]> {
    const rows = await this.#sql.rows<readonly [kind: string, name: string, value: number]>(
      `select json_build_array(kind, name, value)::text as json from ${this.#sql.schema}.actor_counters
       where kind = any($1::text[]) and shard = ${SHARD}`,
      [kinds],
    );
    return kinds.map((kind) => {
      const counters = new Map(rows.filter((row) => row[0] === kind).map(([, name, value]) => [fromText(name), value]));
      const migrateHash = counters.get(MIGRATE);
      const fields = [...counters.keys()]
        .filter((name) => name.startsWith(FIELD))
        .map((name) => name.slice(FIELD.length));
      return migrateHash === undefined ? null : { fields: fields.toSorted(), migrateHash };
    });
  }

  /** The order keeps processes that start together from deadlocking. */
  async #writeAll(records: readonly KindContext[]): Promise<readonly void[]> {
    const counters = `${this.#sql.schema}.actor_counters`;
    const rows = records.flatMap(({ kind, fields, migrateHash }) => [
      { kind, name: MIGRATE, value: migrateHash },
      ...fields.map((field) => ({ kind, name: FIELD + field, value: 0 })),
    ]);
    await this.#sql.rows(
      `with given as (select * from json_to_recordset($1) g (kind text, name text, value bigint)),
         gone as (delete from ${counters} c where kind = any (array(select kind from given)) and shard = ${SHARD}
           and not exists (select from given g where g.kind = c.kind and g.name = c.name))
       insert into ${counters} (kind, shard, name, value)
       select distinct on (kind, name) kind, ${SHARD}, name, value from given order by kind, name
       on conflict (kind, shard, name) do update set value = excluded.value returning 'true'::text as json`,
      [toJsonList(rows)],
    );
    return records.map(() => undefined);
  }
}
