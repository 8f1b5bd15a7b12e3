/**
 * Who watches what, as the log keeps it for the next host: `watches <lease>` has the prefix of each watch of a client, `watchers` all
 * clients that have some.
 */
import { Draft } from "../state/draft.js";
import type { Decision, Effects, Tables } from "../state/log-machine.js";
import { progressOf } from "./ledger.js";
import { refuseWatches, type StoreLimits } from "./refusals.js";
import { STORE_HOST, type StoreAnswer, type StoreNotice, type StoreWatch } from "./requests.js";

/** The host hears of it in the same order as of changes: it misses none that comes after the answer's revision (SV3). */
export function watch(
  tables: Tables,
  { lease, id, prefix, revision }: StoreWatch,
  { watchesMax }: StoreLimits,
): Decision<StoreAnswer, StoreNotice> {
  const draft = new Draft<StoreNotice>(tables);
  draft.set(`watches ${lease}`, String(id), prefix);
  draft.set("watchers", lease, true);
  const count = draft.size(`watches ${lease}`);
  if (count > watchesMax) return { refusal: refuseWatches(count, watchesMax) };
  draft.tell(STORE_HOST, { type: "store.watched", lease, id, prefix, revision });
  return { ...draft.effects, answer: { type: "store.watched", revision } };
}

export function unwatch(tables: Tables, lease: string, id: number): Effects<StoreNotice> {
  const draft = new Draft<StoreNotice>(tables);
  draft.delete(`watches ${lease}`, String(id));
  if (draft.size(`watches ${lease}`) === 0) draft.delete("watchers", lease);
  draft.tell(STORE_HOST, { type: "store.unwatched", lease, id });
  return draft.effects;
}

export function endWatches(draft: Draft<StoreNotice>, lease: string): void {
  if (draft.get("watchers", lease) === undefined) return;
  draft.clear(`watches ${lease}`);
  draft.delete("watchers", lease);
  draft.tell(STORE_HOST, { type: "store.unwatched", lease, id: null });
}

/** Those of a client, or of all for the host. Each knows all until now: what it was told before nobody keeps. */
export function watchesOf(tables: Tables, lease: string): readonly StoreWatch[] {
  const { revision } = progressOf(tables);
  const leases = lease === STORE_HOST ? Array.from(tables.entries("watchers"), ([each]) => each) : [lease];
  return leases.flatMap((each) =>
    Array.from(tables.entries(`watches ${each}`), ([id, prefix]) => {
      return { lease: each, id: Number(id), prefix: String(prefix), revision };
    }),
  );
}
