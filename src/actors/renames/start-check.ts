/** Keeps a release that renames a context field without `migrate` from hosting any actor. */
import { isDeepStrictEqual } from "node:util";
import type { ActorKind } from "../kind/actor-kind.js";
import type { ContextRecord, KindStore } from "../state/state.js";
import { contextRecordOf, findRename, renameError } from "./renamed-field.js";

/**
 * Checks the kinds against their stores, which are in the same order, and then records their initial contexts. A rejected
 * release records none.
 *
 * @throws InvalidOptionError
 */
export async function rejectRenames(
  kinds: readonly ActorKind[],
  stores: readonly KindStore[],
  signal: AbortSignal,
): Promise<void> {
  const recorded = await Promise.all(kinds.map((kind, place) => checkedRecord(kind, stores[place] as KindStore)));
  signal.throwIfAborted();
  const writes = kinds.map(async (kind, place) => {
    const record = contextRecordOf(kind);
    if (!isDeepStrictEqual(record, recorded[place])) await stores[place]?.initialContext.write(record, { signal });
  });
  await Promise.all(writes);
}

async function checkedRecord(kind: ActorKind, store: KindStore): Promise<ContextRecord | null> {
  if (store.initialContext.isKindNew) return null;
  const before = await store.initialContext.read();
  const rename = await findRename(kind, store, before);
  if (rename !== null && !rename.isDoubtful) throw renameError(kind, rename);
  return before;
}
