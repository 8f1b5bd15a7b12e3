/** Reads one page of an actor's history at the owner of its shard. It does not wake the actor. */
import { ActorError } from "../../../base/errors.js";
import { textOf } from "../../../base/mishaps.js";
import type { StoredEntry } from "../../state/history.js";
import type { ShardHistory, ShardStore } from "../../state/state.js";
import { unavailable } from "../calls.js";
import type { ShardContext } from "../context.js";
import type { HistoryPage, HistoryRequest, PostSource } from "../ports.js";
import { fromRow } from "../steps/record.js";

const PAGE_ENTRIES_MAX = 1_000;
const PAGE_BYTES_MAX = 1_048_576;

/** `confirm` resolves with true once a later commit has succeeded, so that what was read is stored. @throws ActorError */
export async function readHistory(
  { kind, store, posts }: ShardContext,
  id: string,
  request: HistoryRequest,
  confirm: () => Promise<boolean>,
): Promise<HistoryPage> {
  const settings = kind.settings.history;
  if (settings === undefined || store.history === undefined) {
    const reason = `its host keeps no history, because ${settings ? "its storage has none" : "the kind lacks the option history"}`;
    throw new ActorError({ code: "ACTOR_NO_HISTORY", kind: kind.name, id, reason });
  }
  const source = { store, posts, history: store.history, keepsDeleted: settings.keepAfterDelete };
  const page = await readPage(source, id, request).catch((thrown: unknown) => {
    throw unavailable(kind.name, id, `its history cannot be read: ${textOf(thrown)}`, "notStarted");
  });
  if (await confirm()) return page;
  throw unavailable(kind.name, id, "its shard has ended", "notStarted");
}

interface Source {
  readonly store: ShardStore;
  readonly posts: PostSource | undefined;
  readonly history: ShardHistory;
  readonly keepsDeleted: boolean;
}

async function readPage(source: Source, id: string, request: HistoryRequest): Promise<HistoryPage> {
  const { of, after } = request;
  const incarnation = typeof of === "string" ? of : await findIncarnation(source, id, of);
  if (incarnation === undefined) return { entries: [], mayHaveMore: false };
  const [limit, bytesMax] = [Math.min(request.limit, PAGE_ENTRIES_MAX), Math.min(request.bytesMax, PAGE_BYTES_MAX)];
  const entries = await source.history.entries({ id, incarnation, after, limit, bytesMax });
  return { entries, mayHaveMore: entries.length === limit || bytesOfEntries(entries) >= bytesMax };
}

/**
 * The actor's row says which incarnation is the current one. The entries cannot: a host that keeps no history may have
 * deleted the actor, or created it again.
 */
async function findIncarnation(source: Source, id: string, previous: number): Promise<string | undefined> {
  let current = await currentIncarnation(source.store, id);
  if (current === undefined && source.posts !== undefined) {
    // A transaction may have committed the actor's creation.
    await source.posts.flush();
    current = await currentIncarnation(source.store, id);
  }
  if (previous === 0 && current !== undefined) return current;
  if (!source.keepsDeleted) return undefined;
  const stored = await source.history.incarnations(id, previous + 1);
  return [...new Set(current === undefined ? stored : [current, ...stored])][previous];
}

async function currentIncarnation(store: ShardStore, id: string): Promise<string | undefined> {
  for (;;) {
    const { actors, unread = [] } = await store.load([id]);
    const row = actors.get(id);
    if (!unread.includes(id)) return row && fromRow(row).incarnation;
  }
}

export function bytesOfEntries(entries: readonly StoredEntry[]): number {
  return entries.reduce((sum, { bytes }) => sum + bytes, 0);
}
