/** Tests one actor against a filter, for storages that scan, and for a shard that is about to change the actor. */
import type { ActorFilter, ActorSummary } from "./state.js";

type Filtered = Pick<ActorSummary, "status" | "version" | "states" | "tags" | "index" | "updatedAtMs">;

/** It ignores `shards`. */
export function matches(actor: Filtered, filter: ActorFilter): boolean {
  const { status, version, states = [], tags = [], index = {}, updatedSinceMs, updatedBeforeMs } = filter;
  return (
    (status === undefined || actor.status === status) &&
    (version === undefined || actor.version === version) &&
    (updatedSinceMs === undefined || actor.updatedAtMs >= updatedSinceMs) &&
    (updatedBeforeMs === undefined || actor.updatedAtMs < updatedBeforeMs) &&
    states.every((state) => actor.states.includes(state)) &&
    tags.every((tag) => actor.tags.includes(tag)) &&
    Object.entries(index).every(
      ([field, value]) => actor.index[field] === value || isIndexText(filter, field, actor.index[field]),
    )
  );
}

function isIndexText({ indexTexts }: ActorFilter, field: string, value: unknown): boolean {
  return typeof value === "string" && indexTexts?.[field] === value;
}

/** Whether the filter has any condition. An empty list or object is none. */
export function hasCondition(filter: ActorFilter): boolean {
  const { status, version, states = [], tags = [], index = {}, updatedSinceMs, updatedBeforeMs } = filter;
  const hasValue = [status, version, updatedSinceMs, updatedBeforeMs].some((value) => value !== undefined);
  return hasValue || states.length + tags.length + Object.keys(index).length > 0;
}

const isString = (value: unknown): boolean => typeof value === "string";
const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;

const FIELD_CHECKS = new Map<string, (value: unknown) => boolean>([
  ["status", isString],
  ["version", isString],
  ["states", Array.isArray],
  ["tags", Array.isArray],
  ["index", isObject],
  ["indexTexts", isObject],
  ["updatedSinceMs", Number.isFinite],
  ["updatedBeforeMs", Number.isFinite],
]);

/** Whether a host can apply this filter. If it ignored an unknown field, it would change too many actors. */
export function isKnownFilter(filter: unknown): filter is ActorFilter {
  if (!isObject(filter)) return false;
  return Object.entries(filter).every(([name, value]) => FIELD_CHECKS.get(name)?.(value)) && hasCondition(filter);
}
