/** The queries over a whole kind. Every value of a filter is a parameter. */
import type { WaitOptions } from "../../../base/async/deadline.js";
import { Tally } from "../tally.js";
import type {
  ActorCounts,
  ActorFilter,
  ActorStatus,
  ActorSummary,
  DeadLetter,
  DeadLetterQuery,
  PageQuery,
  StoredActor,
} from "../state.js";
import {
  ACTOR_COLUMNS,
  actorOf,
  type ActorRow,
  fromBase64,
  fromText,
  SUMMARY_COLUMNS,
  summaryOf,
  type SummaryRow,
  toJson,
  toLimit,
  toText,
} from "./encoding.js";
import type { Statements } from "./statements.js";

export class KindQueries {
  readonly #kind: string;
  readonly #sql: Statements;

  constructor(sql: Statements, kind: string) {
    this.#kind = kind;
    this.#sql = sql;
  }

  async list(query: PageQuery, wait?: WaitOptions): Promise<readonly ActorSummary[]> {
    return (await this.#page<SummaryRow>(query, SUMMARY_COLUMNS, wait)).map(summaryOf);
  }

  async scan(query: PageQuery): Promise<readonly StoredActor[]> {
    return (await this.#page<ActorRow>(query, ACTOR_COLUMNS)).map(actorOf);
  }

  async count(filter: ActorFilter = {}, wait: WaitOptions = {}): Promise<ActorCounts> {
    const where = new Conditions(this.#kind, filter);
    const groups = await this.#sql.query<readonly [ActorStatus, string, readonly string[], number]>(
      `select json_build_array(status, version, states, count(*))::text as json from ${this.#sql.schema}.actors
     where ${where.text} group by status, version, states`,
      where.values,
      wait,
    );
    const tally = new Tally();
    for (const [status, version, states, actors] of groups)
      tally.add({ status, version: fromText(version), states: states.map(fromText) }, actors);
    return tally.counts;
  }

  async counters(shards: readonly number[], names: readonly string[]): Promise<Map<number, Map<string, number>>> {
    const rows = await this.#sql.rows<readonly [number, string, number]>(
      `select json_build_array(shard, name, value)::text as json from ${this.#sql.schema}.actor_counters
     where kind = $1 and shard = any ($2::integer[]) and name = any ($3::text[])`,
      [this.#kind, `{${shards.join(",")}}`, names.map(toText)],
    );
    const byShard = new Map(shards.map((shard) => [shard, new Map<string, number>()]));
    for (const [shard, name, value] of rows) byShard.get(shard)?.set(fromText(name), value);
    return byShard;
  }

  async deadLetters(query: DeadLetterQuery, wait: WaitOptions = {}): Promise<DeadLetter[]> {
    const where = new Conditions(this.#kind, query);
    const rows = await this.#sql.query<readonly [string, string, string, string, number, number]>(
      `select json_build_array(key, id, reason, encode(data, 'base64'), at_ms, expires_at_ms)::text as json
     from (
       select *, sum(octet_length(data)) over (order by at_ms desc, key rows unbounded preceding) - octet_length(data) as bytes_before
       from (
         select * from ${this.#sql.schema}.actor_dead_letters where ${where.text}
         order by at_ms desc, key limit $${where.values.length + 1}) latest) measured
     where bytes_before < $${where.values.length + 2} order by at_ms desc, key`,
      [...where.values, toLimit(query.limit), query.bytesMax ?? Number.MAX_SAFE_INTEGER],
      wait,
    );
    return rows.map(([key, id, reason, data, atMs, expiresAtMs]) => ({
      key: fromText(key),
      id: fromText(id),
      reason: fromText(reason),
      data: fromBase64(data),
      atMs,
      expiresAtMs,
    }));
  }

  #page<Row>(query: PageQuery, columns: string, wait: WaitOptions = {}): Promise<Row[]> {
    const where = new Conditions(this.#kind, query);
    if (query.format !== undefined) where.add("format = ?", toText(query.format));
    if (query.exceptWakeDelayMs !== undefined)
      where.add("wake_at_ms - updated_at_ms is distinct from ?::bigint", query.exceptWakeDelayMs);
    if (query.after !== undefined) where.add("id > ?", toText(query.after));
    return this.#sql.query<Row>(
      `select json_build_array(${columns})::text as json
     from (select * from ${this.#sql.schema}.actors where ${where.text} order by id limit $${where.values.length + 1}) page
     order by id`,
      [...where.values, toLimit(query.limit)],
      wait,
    );
  }
}

class Conditions {
  readonly values: unknown[] = [];
  readonly #parts: string[] = [];

  constructor(kind: string, filter: ActorFilter) {
    const { shards, status, version, states = [], tags = [], index = {}, updatedSinceMs, updatedBeforeMs } = filter;
    this.add("kind = ?", kind);
    if (shards !== undefined) this.add("shard = any (?::integer[])", `{${shards.join(",")}}`);
    if (status !== undefined) this.add("status = ?", toText(status));
    if (version !== undefined) this.add("version = ?", toText(version));
    if (states.length > 0) this.add("states @> ?::jsonb", toJson(states));
    if (tags.length > 0) this.add("tags @> ?::jsonb", toJson(tags));
    this.#addIndex(index, new Map(Object.entries(filter.indexTexts ?? {})));
    if (updatedSinceMs !== undefined) this.add("updated_at_ms >= ?::bigint", updatedSinceMs);
    if (updatedBeforeMs !== undefined) this.add("updated_at_ms < ?::bigint", updatedBeforeMs);
  }

  get text(): string {
    return this.#parts.join(" and ");
  }

  add(condition: string, value: unknown): void {
    const place = this.values.push(value);
    this.#parts.push(condition.replace("?", () => `$${place}`));
  }

  #addIndex(index: NonNullable<ActorFilter["index"]>, texts: ReadonlyMap<string, string>): void {
    const exact = Object.entries(index).filter(([field]) => !texts.has(field));
    if (exact.length > 0) this.add("fields @> ?::jsonb", toJson(Object.fromEntries(exact)));
    for (const [field, value] of Object.entries(index)) {
      const text = texts.get(field);
      if (text === undefined) continue;
      const last = this.values.push(toJson({ [field]: value }), toJson({ [field]: text }));
      this.#parts.push(`(fields @> $${last - 1}::jsonb or fields @> $${last}::jsonb)`);
    }
  }
}
