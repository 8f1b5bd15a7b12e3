/**
 * The SQL functions that write the inbox. `task_insert` is part of a migration, and `create_task` is a public interface.
 *
 * They run with their caller's privileges, of which they need only `insert` on the inbox. `create_task` writes a row of
 * format 2, which is JSON: the root adds the declared options of the type when it reads the row (`json-row.ts`).
 */
import type { OptionalObject } from "../../base/postgres/optional-objects.js";
import { optionChecks } from "./postgres-option-checks.js";

/** A UUID of version 4. PostgreSQL 12 has no function for one, and `md5` is missing in FIPS mode. */
const SEED = "convert_to(concat_ws(' ', random(), clock_timestamp(), pg_backend_pid(), txid_current()), 'UTF8')";
const NEW_ID = `overlay(overlay(left(encode(sha256(${SEED}), 'hex'), 32) placing '4' from 13) placing '8' from 17)::uuid::text`;

const SIGNATURES = [
  "task_require(boolean, text, text)",
  "task_length(text)",
  "task_check(text, jsonb, text)",
  "task_check_input(jsonb)",
  "task_check_conflicts(text, jsonb)",
  "create_task(text, jsonb, jsonb)",
];
const NAMES = SIGNATURES.map((each) => `'${each.slice(0, each.indexOf("("))}'`).join();

/** Any function with one of these names counts as taken: an overload could get the user's calls, or make them ambiguous. */
export const CREATE_TASK: OptionalObject = {
  kind: "function",
  name: "create_task",
  state: (s) => `case num_nonnulls(${SIGNATURES.map((each) => `to_regprocedure('${s}.${each}')`).join()})
    when ${SIGNATURES.length} then case when ${hasFormerOptions(s)} then 'missing' else 'present' end
    when 0 then coalesce(
      (select 'taken' from pg_proc where proname in (${NAMES}) and pronamespace = to_regnamespace('${s}') limit 1), 'missing')
    else 'taken' end`,
  sql: (s) => `${optionChecks(s)} ${inputCheck(s)} ${conflictCheck(s)} ${createTask(s)}
    grant execute on function ${SIGNATURES.map((each) => `${s}.${each}`).join()} to public;`,
};

/** The stored functions of releases up to 0.12.0 accept three options that no longer exist. */
function hasFormerOptions(s: string): string {
  return `(select strpos(prosrc, 'backoffMs') > 0 from pg_proc where oid = to_regprocedure('${s}.task_check(text, jsonb, text)'))`;
}

/**
 * `task_insert` returns null once it has inserted the row, or else the limit that the input exceeds. It raises no error
 * for that, so that a client's transaction stays usable. Until a root has published its limit, `assumed_max` applies.
 */
export function inboxInsert(s: string): string {
  return `
    create function ${s}.task_bytes_max() returns integer language plpgsql stable
    security definer set search_path = pg_catalog, pg_temp as $body$
    begin
      return (select value_bytes_max from ${s}.task_queue_status where is_only);
    end $body$;

    create function ${s}.task_insert(
      format integer, id bytea, key bytea, type bytea, task bytea,
      run_at_ms numeric, delay_ms numeric, input_bytes integer, assumed_max integer
    ) returns integer language plpgsql as $body$
    declare
      bytes_max integer := coalesce(${s}.task_bytes_max(), assumed_max);
      called_at timestamptz := clock_timestamp();
      called_ms bigint := floor(extract(epoch from called_at) * 1000);
    begin
      if input_bytes > bytes_max then return bytes_max; end if;
      insert into ${s}.task_inbox (format, id, key, type, task, created_at, due_ms)
      values (format, id, key, type, task, called_at, ceil(greatest(run_at_ms, called_ms + coalesce(delay_ms, 0))));
      return null;
    end $body$;`;
}

/** Rejects what a payload cannot hold, and a large number whose digits JavaScript would change. */
function inputCheck(s: string): string {
  return `
    create or replace function ${s}.task_check_input(input jsonb) returns void language plpgsql strict set extra_float_digits = 1 as $body$
    begin
      perform ${s}.task_require(
        not jsonb_path_exists(input, 'strict $.**{127} ? (@.type() == "object" || @.type() == "array")'),
        'input', 'nested at most 127 levels deep');
      perform ${s}.task_require(
        not jsonb_path_exists(input, 'strict $.** ? (exists (@."__proto__"))'), 'input', 'without the property __proto__');
      perform ${s}.task_require(
        case when abs(large::numeric) <= 1.7976931348623157e308 then large::numeric::float8::text::numeric = large::numeric end,
        'input', 'without numbers that JavaScript would round: cast a large id to text')
      from jsonb_path_query(input, 'strict $.** ? (@.type() == "number" && @.abs() > 9007199254740991)') large;
    end $body$;`;
}

function conflictCheck(s: string): string {
  return `
    create or replace function ${s}.task_check_conflicts(type text, options jsonb) returns void language plpgsql as $body$
    begin
      perform ${s}.task_require(not options ?& '{runAt,delayMs}', 'delayMs', 'left out when runAt is given');
      perform ${s}.task_require(coalesce(options #> '{retry,maxDelayMs}' >= options #> '{retry,initialDelayMs}', true),
        'retry.maxDelayMs', '>= retry.initialDelayMs');
      if not options ? 'limits' then return; end if;
      perform ${s}.task_require(false, 'limits', 'limits of which no two have the same kind and key')
      from jsonb_array_elements(options -> 'limits' || jsonb_build_array(options -> 'limit', options -> 'rateLimit')) given
      where given <> 'null' group by given ? 'perMs', coalesce(given ->> 'key', type) having count(*) > 1;
    end $body$;`;
}

/** `runAt` is stored in milliseconds, because a time without a zone means that of the caller's session. */
function createTask(s: string): string {
  return `
    create or replace function ${s}.create_task(type text, input jsonb default null, options jsonb default '{}') returns text
    language plpgsql as $body$
    declare
      id text;
      task jsonb;
      bytes_max integer;
    begin
      options := coalesce(options, '{}');
      if options ->> 'runAt' ~ '^[0-9]{4}-[0-9]{2}-[0-9]{2}' then
        begin
          options := options || jsonb_build_object('runAt', ceil(extract(epoch from (options ->> 'runAt')::timestamptz) * 1000));
        exception when data_exception then null; -- task_check rejects it
        end;
      end if;
      perform ${s}.task_check('type', to_jsonb(type), 'name');
      perform ${s}.task_check('options', options, 'options');
      perform ${s}.task_check_conflicts(type, options);
      perform ${s}.task_check_input(input);
      id := coalesce(options ->> 'id', ${NEW_ID});
      task := jsonb_build_object('type', type, 'options', options - 'id');
      if input is not null then task := task || jsonb_build_object('input', input); end if;
      bytes_max := ${s}.task_insert(
        2, convert_to(id, 'UTF8'), convert_to(options ->> 'idempotencyKey', 'UTF8'), convert_to(type, 'UTF8'),
        convert_to(task::text, 'UTF8'), (options ->> 'runAt')::numeric, (options ->> 'delayMs')::numeric,
        octet_length(input::text), 65536);
      perform ${s}.task_require(bytes_max is null, 'input',
        format('at most %s bytes (valueBytesMax), but is too large: store it in a table, and pass a reference', bytes_max));
      return id;
    end $body$;`;
}
