/** Prepares the context of a running machine for sending. */
import { propertyOf } from "../mishaps.js";

/** Deeper values are left as they are. The payload codec then rejects a cycle by its path. */
const NESTING_MAX = 16;

/** Returns a copy in which each reference to an actor is `{ id }`. Other values are unchanged. */
export function withoutActorRefs(value: unknown, ancestors: readonly unknown[] = []): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (ancestors.length >= NESTING_MAX || ancestors.includes(value)) return value;
  if (isActorRef(value)) return { id: propertyOf(value, "id") };
  const inner = [...ancestors, value];
  if (Array.isArray(value)) return value.map((each) => withoutActorRefs(each, inner));
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, withoutActorRefs(each, inner)]));
}

function isActorRef(value: object): boolean {
  return typeof propertyOf(value, "sessionId") === "string" && typeof propertyOf(value, "getSnapshot") === "function";
}
