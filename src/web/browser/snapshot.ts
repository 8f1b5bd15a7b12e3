/** Builds the snapshots that a reference hands out. */
import type { EmptySnapshot, LoadedSnapshot } from "./api.js";
import type { ActorClientError } from "./error.js";
import type { WireStateValue, WireView } from "./wire.js";

export function loadedSnapshot({ status, value, tags, context, output, revision }: WireView): LoadedSnapshot {
  return {
    status,
    value,
    tags,
    context: context as LoadedSnapshot["context"],
    ...(output !== undefined && { output }),
    revision,
    matches: (state) => contains(value, typeof state === "string" ? parsePath(state) : (state as WireStateValue)),
    hasTag: (tag) => tags.includes(tag),
  };
}

export function emptySnapshot(revision: number, error?: ActorClientError): EmptySnapshot {
  const empty = { value: undefined, tags: [], context: {}, revision, matches: never, hasTag: never };
  return error === undefined ? { ...empty, status: "loading" } : { ...empty, status: "failed", error };
}

function never(): boolean {
  return false;
}

function contains(active: WireStateValue | undefined, wanted: WireStateValue | undefined): boolean {
  if (active === undefined || wanted === undefined) return false;
  if (typeof active === "string") return active === wanted;
  if (typeof wanted === "string") return Object.hasOwn(active, wanted);
  return Object.entries(wanted).every(([key, inner]) => Object.hasOwn(active, key) && contains(active[key], inner));
}

/** Turns `paid.shipped` into `{ paid: "shipped" }`. A backslash escapes a dot in a key, as in XState. */
function parsePath(path: string): WireStateValue {
  const keys = (path.match(/(?:\\.|[^.\\])+/g) ?? []).map((key) => key.replaceAll(/\\(.)/g, "$1"));
  const last = keys.pop() ?? "";
  return keys.reduceRight<WireStateValue>((inner, key) => ({ [key]: inner }), last);
}
