/**
 * How values travel to and from PostgreSQL. Results are JSON text, so the application's type parsers do not matter.
 *
 * PostgreSQL cannot store NUL or a lone surrogate. Each is stored as U+FFFF and four hexadecimal digits, and so is
 * U+FFFF itself. This is part of the stored format.
 */
import type { ActorStatus, ActorSummary, StoredActor } from "../state.js";

const MARK = "\uFFFF";
/** An escaped backslash is matched too, so that a `u` after it is not taken for an escape. */
const UNSTORABLE = /\\\\|\\u(0000|d[89a-f][\da-f]{2})|\uFFFF/g;
// oxlint-disable-next-line no-control-regex -- NUL is what it looks for
const MAY_BE_UNSTORABLE = /[\0\uD800-\uDFFF\uFFFF]/;
const MARKED = /\uFFFF([\da-f]{4})/g;

export function toJson(value: unknown): string {
  return toJsonText(JSON.stringify(value));
}

/** Takes the result of `JSON.stringify`. */
export function toJsonText(json: string): string {
  if (!json.includes("\\u") && !json.includes(MARK)) return json;
  return json.replaceAll(UNSTORABLE, (found, code?: string) => (found === "\\\\" ? found : MARK + (code ?? "ffff")));
}

export function fromJsonText(json: string): string {
  return json.includes(MARK) ? json.replaceAll(MARKED, String.raw`\u$1`) : json;
}

/** Null for an empty list, which tells a function to skip that part. */
export function toJsonList(list: readonly unknown[]): string | null {
  return list.length === 0 ? null : toJson(list);
}

export function toText(text: string): string {
  return MAY_BE_UNSTORABLE.test(text) ? (JSON.parse(toJson(text)) as string) : text;
}

export function fromText(text: string): string {
  if (!text.includes(MARK)) return text;
  return text.replaceAll(MARKED, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));
}

/** Fits a time into a bigint column. It is never made earlier, unless it is hundreds of centuries away. */
export function toTime(ms: number): number {
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Math.ceil(ms), Number.MAX_SAFE_INTEGER));
}

/** Copies the bytes, so that a small value does not keep Node's shared buffer alive. */
export function fromBase64(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, "base64"));
}

export const SUMMARY_COLUMNS =
  "id, status, version, revision, states, tags, fields, note, wake_at_ms, expires_at_ms, created_at_ms, updated_at_ms";
export const ACTOR_COLUMNS = `${SUMMARY_COLUMNS}, format, encode(snapshot, 'base64')`;

export type SummaryRow = readonly [
  id: string,
  status: ActorStatus,
  version: string,
  revision: number,
  states: readonly string[],
  tags: readonly string[],
  index: ActorSummary["index"],
  note: string | null,
  wakeAtMs: number | null,
  expiresAtMs: number | null,
  createdAtMs: number,
  updatedAtMs: number,
];

export type ActorRow = readonly [...SummaryRow, format: string, snapshot: string];

export function summaryOf(row: SummaryRow | ActorRow): ActorSummary {
  const [id, status, version, revision, states, tags, index, note, wakeAtMs, expiresAtMs, createdAtMs, updatedAtMs] =
    row;
  const fields = Object.entries(index).map(([name, value]) => [
    fromText(name),
    typeof value === "string" ? fromText(value) : value,
  ]);
  return {
    id: fromText(id),
    status,
    version: fromText(version),
    revision,
    states: states.map(fromText),
    tags: tags.map(fromText),
    index: Object.fromEntries(fields) as ActorSummary["index"],
    note: note === null ? null : fromText(note),
    wakeAtMs,
    expiresAtMs,
    createdAtMs,
    updatedAtMs,
  };
}

export function actorOf(row: ActorRow): StoredActor {
  return Object.assign(summaryOf(row), { format: fromText(row[12]), snapshot: fromBase64(row[13]) });
}

/** Null is SQL's "no limit". */
export function toLimit(limit: number): number | null {
  return limit === Infinity ? null : limit;
}
