/** The filter of actors as operators type it, for the list and for the bulk actions. */
import type { ActorCountOptions } from "../../../actors/cluster/api.js";
import { INDEX_TEXTS, type TypedIndex } from "../../../actors/cluster/filters.js";
import type { IndexValue } from "../../../actors/state/state.js";
import { InvalidOptionError } from "../../../base/errors.js";
import { list } from "../../../base/option-checks.js";
import { type Checked, param, present } from "../params.js";
import { isShownWhole, type PayloadPolicy } from "../payloads.js";

const INDEX_RULE = 'pairs of a name and a value, such as region=north, tier=2 or note="a, b"';
/** A quoted value may contain commas. */
const PAIR = /(?:"(?:[^"\\]|\\.)*"|[^,])+/g;
const JSON_SCALAR = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?|".*")$/s;
const TIME = /^(\d{4}-\d\d-\d\d)(?:T\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d))?$/;

interface TypedField {
  readonly field: string;
  readonly text: string;
  readonly value: IndexValue;
}

export const ACTOR_FILTER = {
  state: param.optional(param.text),
  status: param.optional(param.oneOf(["active", "paused", "done"] as const)),
  index: param.optional(indexParam),
  updatedSince: param.optional(timeParam),
  updatedBefore: param.optional(timeParam),
};

export type CheckedFilter = Checked<typeof ACTOR_FILTER>;

/** Without the fields that were not given. */
export function countOptionsOf(filter: CheckedFilter): ActorCountOptions {
  const { state, status, index, updatedSince, updatedBefore } = filter;
  return present({ state, status, index, updatedSinceMs: updatedSince, updatedBeforeMs: updatedBefore });
}

/** Rejects a filter by a field that the viewer cannot see, because its matches would reveal the field's value. @throws InvalidOptionError */
export function assertMayFilter({ index = {} }: Partial<CheckedFilter>, policy: PayloadPolicy): void {
  const unseen = Object.entries(index).find(([field, value]) => !isShownWhole({ [field]: value }, policy));
  if (unseen === undefined) return;
  const problem = `but the value of ${unseen[0]} is ${policy === false ? "withheld" : "hidden"}`;
  throw new InvalidOptionError("index", unseen[0], "fields that the dashboard's option payloads shows", problem);
}

/** Takes `name=value` pairs as a list, or as one string with commas between them. */
function indexParam(name: string, given: string | readonly string[]): TypedIndex {
  const pairs = typeof given === "string" ? (param.text(name, given).match(PAIR) ?? []) : list(name, given);
  const parsed = pairs.map((pair) => fieldOf(name, param.text(name, pair)));
  const fields = new Map(parsed.map(({ field, value }) => [field, value]));
  if (fields.size === 0) throw new InvalidOptionError(name, given, INDEX_RULE);
  if (fields.size < pairs.length) throw new InvalidOptionError(name, given, "pairs with different names");
  const texts = parsed
    .filter(({ value }) => typeof value !== "string")
    .map(({ field, text }) => [field, text] as const);
  return { ...Object.fromEntries(fields), ...(texts.length > 0 && { [INDEX_TEXTS]: Object.fromEntries(texts) }) };
}

/** A text that is a JSON number, boolean, null or string gives a value of that type. Any other text is a string. */
function fieldOf(name: string, pair: string): TypedField {
  const place = pair.indexOf("=");
  const [field, text] = [pair.slice(0, place).trim(), pair.slice(place + 1).trim()];
  if (place === -1 || field === "" || field === "__proto__" || text === "")
    throw new InvalidOptionError(name, pair, INDEX_RULE);
  try {
    return { field, text, value: JSON_SCALAR.test(text) ? (JSON.parse(text) as IndexValue) : text };
  } catch {
    throw new InvalidOptionError(name, pair, INDEX_RULE);
  }
}

/** Returns milliseconds since 1970. A date without a time means midnight in UTC. */
function timeParam(name: string, given: string): number {
  const [, day = ""] = TIME.exec(param.text(name, given)) ?? [];
  // `Date.parse` would take February 31 for a day in March.
  const isDay = !Number.isNaN(Date.parse(day)) && new Date(day).toISOString().startsWith(day);
  if (isDay && Date.parse(given) >= 0) return Date.parse(given);
  throw new InvalidOptionError(name, given, "a date, or a time with its zone, such as 2026-03-01 or 2026-03-01T08:00Z");
}
