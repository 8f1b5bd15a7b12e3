/**
 * The SQL function `task_check`, which applies the rules of `task-options.ts` to the options of `create_task`. A test
 * compares the two. After a change here, `CREATE_TASK` must tell the stored function from the new one.
 *
 * `task_check(option, value, kind)` raises an error unless the value is of that kind. No error repeats a value.
 */

/** The kinds that are objects, with the kind of each field. `!` marks a required one. */
const OBJECTS = {
  options: {
    id: "name",
    idempotencyKey: "name",
    meta: "meta",
    needs: "needs",
    prefers: "needs",
    cost: "count",
    priority: "priority",
    limit: "limit",
    rateLimit: "rate",
    limits: "limits",
    fairKey: "name",
    debounce: "immediate",
    replace: "immediate",
    delayMs: "delay",
    runAt: "instant",
    waitMs: "duration",
    timeoutMs: "duration",
    retry: "retry",
    ifUnrunnable: "choice",
  },
  limit: { key: "key!", max: "count!" },
  rate: { key: "key", max: "count!", perMs: "duration!" },
  "limit or rate": { key: "key!", max: "count!", perMs: "duration" },
  retry: {
    maxAttempts: "count",
    initialDelayMs: "delay",
    maxDelayMs: "delay",
    exponentialBase: "base",
    jitter: "fraction",
    nonRetryable: "names",
  },
  range: { min: "number", max: "number", not: "label value" },
} as const;

/** The kinds that are lists, with the kind of their items and the greatest length. */
const LISTS = {
  names: ["name", 256],
  limits: ["limit or rate", 8],
  "label values": ["label value", 256],
} as const;

/** The other kinds, with their condition in SQL and in words. */
function scalars(s: string): Readonly<Record<string, readonly [condition: string, rule: string]>> {
  const isKey = `${s}.task_length(string) between 1 and 512`;
  const isName = `${isKey} and position(chr(10) in string) = 0`;
  const isNumber = "abs(number) <= 1.7976931348623157e308";
  const isMeta = `case when json_type = 'object' and not value ? '__proto__' then (
    select count(*) <= 32 and coalesce(bool_and(jsonb_typeof(header) = 'string'), true)
      and coalesce(sum(${s}.task_length(name || (header #>> '{}'))), 0) <= 1024
    from jsonb_each(value) as headers (name, header)) end`;
  return {
    name: [isName, "a string of 1 to 512 characters without a line break"],
    key: [isKey, "a string of 1 to 512 characters"],
    count: ["number between 1 and 9007199254740991 and number = trunc(number)", "an integer >= 1"],
    priority: ["number between 0 and 9 and number = trunc(number)", "an integer from 0 to 9"],
    delay: milliseconds(0),
    duration: milliseconds(1),
    instant: [
      "number >= 0 and number < 7258118400000",
      "a timestamp in ISO 8601, or milliseconds since 1970, before the year 2200",
    ],
    base: ["number between 1 and 100", "a number from 1 to 100"],
    fraction: ["number between 0 and 1", "a number from 0 to 1"],
    number: [isNumber, "a finite number"],
    choice: ["string in ('wait', 'refuse')", "one of wait, refuse"],
    meta: [isMeta, "a map of at most 32 strings, of 1024 characters in all"],
    "label value": [
      `json_type = 'boolean' or ${isNumber} or string = '' or (${isName})`,
      "a string, a finite number, true or false",
    ],
    immediate: ["false", "left out in SQL, because the root must decide it at once"],
  };
}

export function optionChecks(s: string): string {
  const scalarChecks = Object.entries(scalars(s)).map(
    ([kind, [condition, rule]]) => `when '${kind}' then perform ${s}.task_require((${condition}), option, '${rule}');`,
  );
  return `
    create or replace function ${s}.task_require(holds boolean, option text, rule text) returns void language plpgsql as $body$
    begin
      if holds then return; end if;
      raise invalid_parameter_value using message = format('create_task: %s must be %s', option, rule);
    end $body$;

    -- Counts as JavaScript does, where a character of four bytes is two.
    create or replace function ${s}.task_length(string text) returns integer language plpgsql strict as $body$
    declare
      bytes bytea := convert_to(string, 'UTF8');
      characters integer := length(bytes, 'UTF8');
    begin
      if characters = length(bytes) then return characters; end if;
      return characters + (select count(*) from generate_series(0, length(bytes) - 1) place where get_byte(bytes, place) >= 240);
    end $body$;

    create or replace function ${s}.task_check(option text, value jsonb, kind text) returns void language plpgsql as $body$
    declare
      json_type text := jsonb_typeof(value);
      number numeric := case when json_type = 'number' then value::numeric end;
      string text := case when json_type = 'string' then value #>> '{}' end;
      prefix text := case when kind = 'options' then '' else option || '.' end;
      fields jsonb := '${JSON.stringify(OBJECTS)}'::jsonb -> kind;
      list jsonb := '${JSON.stringify(LISTS)}'::jsonb -> kind;
      field text;
    begin
      if fields is not null then
        perform ${s}.task_require(json_type = 'object', option, 'an object');
        for field in select jsonb_object_keys(value) union select key from jsonb_each_text(fields) f where f.value like '%!' loop
          if not fields ? field then
            perform ${s}.task_require(false, prefix || field, 'one of the options ' ||
              (select string_agg(key, ', ' order by key) from jsonb_each_text(fields) f where f.value <> 'immediate'));
          end if;
          perform ${s}.task_check(prefix || field, value -> field, rtrim(fields ->> field, '!'));
        end loop;
        return;
      end if;
      if list is not null then
        perform ${s}.task_require(json_type = 'array', option, 'an array');
        perform ${s}.task_require(jsonb_array_length(value) <= (list ->> 1)::integer, option, format('at most %s entries', list ->> 1));
        for place in 0 .. jsonb_array_length(value) - 1 loop
          perform ${s}.task_check(format('%s[%s]', option, place), value -> place, list ->> 0);
        end loop;
        return;
      end if;
      case kind
        ${scalarChecks.join("\n        ")}
        when 'needs' then
          perform ${s}.task_require(json_type in ('array', 'object'), option, 'a list of labels, or an object');
          if json_type = 'array' then perform ${s}.task_check(option, value, 'names'); return; end if;
          perform ${s}.task_check(option, to_jsonb(array(select jsonb_object_keys(value))), 'names');
          perform ${s}.task_check(prefix || label, need, 'need') from jsonb_each(value) as needs (label, need);
        when 'need' then
          perform ${s}.task_require(value not in ('[]', '{}'), option, 'at least one value, or min, max or not');
          perform ${s}.task_check(option, value,
            case json_type when 'array' then 'label values' when 'object' then 'range' else 'label value' end);
          perform ${s}.task_require(coalesce(value -> 'min' <= value -> 'max', true), option, 'a range with min <= max');
      end case;
    end $body$;`;
}

function milliseconds(min: number): readonly [condition: string, rule: string] {
  return [
    `number between ${min} and 3155760000000`,
    `a number of milliseconds from ${min} to 3155760000000 (100 years)`,
  ];
}
