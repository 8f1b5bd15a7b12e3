/** Checks the filters of `list`, `count` and the bulk calls, as users give them. */
import { InvalidOptionError } from "../../base/errors.js";
import { instant, list, oneOf, record } from "../../base/option-checks.js";
import type { ActorFilter } from "../state/state.js";
import type { ActorCountOptions } from "./api.js";
import { statesOf } from "./watches/following.js";

export const FILTER_FIELDS = [
  "state",
  "status",
  "version",
  "tags",
  "index",
  "updatedSinceMs",
  "updatedBeforeMs",
] as const;

/** A key for tools whose users type an index filter, and so cannot know whether `zip=20017` is stored as a string. */
export const INDEX_TEXTS = Symbol("index texts");

/** An index filter that also matches each field's text, as it was typed. */
export type TypedIndex = NonNullable<ActorFilter["index"]> & { readonly [INDEX_TEXTS]?: ActorFilter["indexTexts"] };

/** @throws InvalidOptionError */
export function filterOf(options: ActorCountOptions): ActorFilter {
  const { state, status, version, tags, index, updatedSinceMs: since, updatedBeforeMs: before } = options;
  const typed: TypedIndex = index ?? {};
  const indexTexts = typed[INDEX_TEXTS];
  return {
    ...(state !== undefined && { states: statesOf(state).map((path) => text("state", path)) }),
    ...(status !== undefined && { status: oneOf("status", status, ["active", "paused", "done"]) }),
    ...(version !== undefined && { version: text("version", version) }),
    ...(tags !== undefined && { tags: list("tags", tags).map((tag) => text("tags", tag)) }),
    ...(index !== undefined && { index: checkIndex(index) }),
    ...(indexTexts !== undefined && { indexTexts }),
    // Stored times are whole, so rounding up keeps both comparisons exact.
    ...(since !== undefined && { updatedSinceMs: Math.ceil(instant("updatedSinceMs", since)) }),
    ...(before !== undefined && { updatedBeforeMs: Math.ceil(instant("updatedBeforeMs", before)) }),
  };
}

function checkIndex(index: NonNullable<ActorFilter["index"]>): NonNullable<ActorFilter["index"]> {
  for (const [name, value] of Object.entries(record("index", index))) {
    const isValid = value === null || typeof value === "boolean" || typeof value === "string" || Number.isFinite(value);
    if (!isValid) throw new InvalidOptionError(`index.${name}`, value, "a string, a finite number, a boolean or null");
  }
  return Object.fromEntries(Object.entries(index));
}

/** @throws InvalidOptionError */
export function text(option: string, value: string): string {
  if (typeof value === "string" && value.isWellFormed() && !value.includes("\0")) return value;
  throw new InvalidOptionError(option, value, "a well-formed string without NUL");
}
