/**
 * The SQL functions with which the view `tasks` reads stored tasks. They are part of a migration.
 *
 * Decoding at the read costs the reader time, but a value is stored only once, and none can fail the root's write.
 * The costs are set so that the planner decodes last: after cheaper conditions, joins and limits.
 */

/** Reads the tag and the size of the value at `place`, and moves on to its content. A number's bits go to `size`. */
const READ_HEAD = `
        tag := get_byte(bytes, place);
        width := case
          when tag < 196 or tag >= 224 then 0
          when tag in (196, 199, 204, 208, 217) then 1
          when tag in (197, 205, 209, 218, 220, 222) then 2
          when tag in (198, 206, 210, 219, 221, 223) then 4
          when tag in (203, 207, 211) then 8
          else 0 end;
        size := case
          when width > 0 then ('x' || lpad(encode(substr(bytes, place + 2, width), 'hex'), 16, '0'))::bit(64)::bigint
          when tag between 128 and 159 then tag & 15
          when tag between 160 and 191 then tag & 31
          when tag = 214 then 4
          when tag = 215 then 8 end;
        kind := case
          when tag between 160 and 191 or tag between 217 and 219 then 'text'
          when tag between 128 and 143 or tag in (222, 223) then 'map'
          when tag between 144 and 159 or tag in (220, 221) then 'list'
          when tag between 196 and 198 then 'bytes'
          when tag in (199, 214, 215) then 'date'
          else 'scalar' end;
        place := place + 1 + width + (kind = 'date')::integer;`;

/** Follows `READ_HEAD`, which takes the header of a `Buffer` for that of a scalar. */
const READ_BUFFER = `
        if tag = 201 then
          size := ('x' || lpad(encode(substr(bytes, place + 1, 4), 'hex'), 16, '0'))::bit(64)::bigint;
          kind := 'bytes';
          place := place + 5;
        end if;`;

/** Replaces the decoder of MessagePack with one that also reads a `Buffer`, as ordinary bytes. */
export function bufferDecoder(s: string): string {
  return messagePackDecoder(s, "create or replace", READ_HEAD + READ_BUFFER);
}

export function decoders(s: string): string {
  return [textDecoder(s), dateDecoder(s), messagePackDecoder(s), valueDecoder(s), jsonDecoder(s)].join("\n");
}

/** Reads UTF-8. Text cannot hold NUL, which becomes U+FFFD. */
function textDecoder(s: string): string {
  return `
    create function ${s}.task_text(bytes bytea) returns text language plpgsql immutable strict parallel safe cost 5 as $body$
    begin
      if position(decode('00', 'hex') in bytes) = 0 then return convert_from(bytes, 'UTF8'); end if;
      return convert_from(
        decode(replace(regexp_replace(encode(bytes, 'hex'), '(..)', E'\\\\1 ', 'g'), '00 ', 'efbfbd'), 'hex'), 'UTF8');
    end $body$;`;
}

/** Reads the three sizes of a MessagePack timestamp. A time outside the years 1 to 9999 stays in milliseconds. */
function dateDecoder(s: string): string {
  return `
    create function ${s}.task_date(bytes bytea) returns text language plpgsql immutable strict as $body$
    declare
      bits varbit := ('x' || encode(bytes, 'hex'))::varbit;
      nanosecond_bits integer := case length(bytes) when 4 then 0 when 8 then 30 when 12 then 32 end;
      zeros bit(64) := 0::bit(64);
      seconds bigint := ${unsigned("substring(zeros || substring(bits from nanosecond_bits + 1) from length(bits) - nanosecond_bits + 1)")};
      ms bigint := ${unsigned("substring(zeros || substring(bits for nanosecond_bits) from nanosecond_bits + 1)")} / 1000000;
    begin
      if seconds not between -62135596800 and 253402300799 then return seconds * 1000 + ms; end if;
      return to_json(to_char(to_timestamp(seconds) at time zone 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.') || lpad(ms::text, 3, '0') || 'Z');
    end $body$;`;
}

/**
 * Turns MessagePack into JSON, with bytes as base64. Given `item`, it returns only that item of a list, counted from 0,
 * and reads no further. Returns null if the item is missing or the bytes are damaged.
 *
 * `remaining` has the number of values that each open list or map still lacks; a map's keys count as values.
 */
function messagePackDecoder(s: string, create = "create", readHead = READ_HEAD): string {
  return `
    ${create} function ${s}.task_json(stored bytea, item integer default null) returns jsonb
    language plpgsql immutable cost 20 set extra_float_digits = 1 as $body$
    declare
      bytes bytea := stored || ''::bytea; -- decompresses once
      place integer := 0;
      depth integer := 0;
      remaining bigint[] := '{}';
      is_map boolean[] := '{}';
      passed integer := 0;
      parts text[] := '{}';
      tag integer; width integer; size bigint; exponent integer; kind text; part text; is_wanted boolean;
    begin
      if bytes is null then return null; end if;
      loop
        ${readHead}
        is_wanted := item is null or (depth > 0 and passed = item);

        if is_wanted then
          if kind = 'text' then part := to_json(${s}.task_text(substr(bytes, place + 1, size::integer)));
          elsif kind = 'map' then part := case size when 0 then '{}' else '{' end;
          elsif kind = 'list' then part := case size when 0 then '[]' else '[' end;
          elsif kind = 'bytes' then part := '"' || replace(encode(substr(bytes, place + 1, size::integer), 'base64'), chr(10), '') || '"';
          elsif kind = 'date' then part := ${s}.task_date(substr(bytes, place + 1, size::integer));
          elsif tag = 203 then
            exponent := (size >> 52) & 2047;
            part := ((size & 4503599627370495) + (least(exponent, 1)::bigint << 52))::float8
              * power(2::float8, greatest(exponent, 1) - 1075) * case when size < 0 then -1 else 1 end;
          else part := case
            when tag < 128 then tag::text
            when tag >= 224 then (tag - 256)::text
            when tag = 192 then 'null'
            when tag = 194 then 'false'
            when tag = 195 then 'true'
            when tag between 204 and 207 then (size + case when size < 0 then 18446744073709551616 else 0 end)::text
            when tag between 208 and 211 then (size << (64 - 8 * width) >> (64 - 8 * width))::text end;
          end if;
          if part is null then return null; end if;
          parts := array_append(parts, part);
        end if;

        if kind in ('text', 'bytes', 'date') then place := place + size; end if;
        if place > length(bytes) then return null; end if;
        if kind in ('map', 'list') and size > 0 then
          depth := depth + 1;
          is_map[depth] := kind = 'map';
          remaining[depth] := case kind when 'map' then 2 * size else size end;
          continue;
        end if;

        -- A value is complete, and may complete the lists and maps around it.
        loop
          if depth = 0 or (depth = 1 and passed = item) then return nullif(array_to_string(parts, ''), '')::jsonb; end if;
          if depth = 1 then passed := passed + 1; end if;
          remaining[depth] := remaining[depth] - 1;
          if is_wanted then
            parts := array_append(parts, case
              when remaining[depth] = 0 then case when is_map[depth] then '}' else ']' end
              when is_map[depth] and remaining[depth] % 2 = 1 then ':'
              else ',' end);
          end if;
          exit when remaining[depth] > 0;
          depth := depth - 1;
        end loop;
      end loop;
    exception when data_exception or program_limit_exceeded or statement_too_complex then return null;
    end $body$;`;
}

/** Undoes `packValue`. Both of its forms of MessagePack have become base64. */
function valueDecoder(s: string): string {
  return `
    create function ${s}.task_value(packed jsonb) returns jsonb language plpgsql immutable strict as $body$
    begin
      if jsonb_typeof(packed) <> 'string' then return packed; end if;
      return ${s}.task_json(decode(packed #>> '{}', 'base64'));
    exception when data_exception then return null;
    end $body$;`;
}

/** Reads a row of `create_task`. Returns null if it is damaged. */
function jsonDecoder(s: string): string {
  return `
    create function ${s}.task_parse(bytes bytea) returns jsonb language plpgsql immutable strict cost 20 as $body$
    begin
      return convert_from(bytes, 'UTF8')::jsonb;
    exception when data_exception then return null;
    end $body$;`;
}

function unsigned(bits: string): string {
  return `(${bits})::bit(64)::bigint`;
}
