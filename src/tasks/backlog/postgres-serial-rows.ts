/** Finds the inbox's rows that may have a limit of 1. A search for bytes rules most rows out, without decoding them. */
import { encodePayload } from "../../tree/protocol/payloads/payload.js";
import { byteas, utf8 } from "./postgres-arrays.js";
import type { SerialRows } from "./table.js";

/** `max: 1` in MessagePack. Every row of format 1 with a limit of 1 has these bytes. */
const SERIAL_BYTES = "decode('a36d617801', 'hex')";
const SERIAL_OPTION = "$.options.* ? (@.max == 1 && !exists(@.perMs))";

/** A condition on a row of the inbox. It takes `serialValues`. */
export function isSerialSql(s: string): string {
  const hasKey = "($3 or exists (select from unnest($2::bytea[]) wanted where position(wanted in task) > 0))";
  return `case
    when $4::bigint is not null and (due_ms > extract(epoch from created_at) * 1000 and due_ms <= $4) is not true then false
    when format = 1 then position(${SERIAL_BYTES} in task) > 0 and ${hasKey}
    when type is null or type = any ($1::bytea[]) then true
    when position('"limit'::bytea in task) > 0 and ${hasKey} then jsonb_path_exists(${s}.task_parse(task), '${SERIAL_OPTION}') end`;
}

/** A key is in a row either as MessagePack or as JSON. */
export function serialValues({ types, keys, dueByMs }: SerialRows): unknown[] {
  const encoded = (keys ?? []).flatMap((key) => [encodePayload(key, "key"), utf8(JSON.stringify(key))]);
  return [byteas(types.map(utf8)), byteas(encoded), keys === null, dueByMs ?? null];
}
