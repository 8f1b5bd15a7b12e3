/**
 * All watchers of an actor share one decoded view, so a `context` function that deleted a field for one user, or added
 * one, would do so for all. Each call gets a copy instead. A field is copied when it is first read, so a large context
 * costs nothing where the function leaves it alone.
 */
import type { ActorView } from "../../actors/kind/views.js";
import { ownCopy } from "../../base/own-copy.js";

export function lazyCopyOf(view: ActorView): ActorView {
  const context: unknown = view.context;
  const isRecord =
    typeof context === "object" && context !== null && Object.getPrototypeOf(context) === Object.prototype;
  const rest = ownCopy({ ...view, context: undefined });
  return { ...rest, context: isRecord ? withLazyFields(context) : ownCopy(context) };
}

function withLazyFields(fields: object): object {
  const copy: Record<string, unknown> = { ...fields };
  for (const [key, shared] of Object.entries(copy)) {
    if (typeof shared !== "object" || shared === null) continue;
    let own: { readonly value: unknown } | undefined;
    Object.defineProperty(copy, key, {
      get: () => (own ??= { value: ownCopy(shared) }).value,
      set: (value: unknown) => {
        own = { value };
      },
    });
  }
  return copy;
}
