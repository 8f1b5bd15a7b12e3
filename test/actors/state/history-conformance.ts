/** What every engine must do with actors' histories. `conformsToActorState` includes it. */
import { expect, it } from "vitest";
import type { EntryQuery, StoredEntry } from "../../../src/actors/state/history.js";
import type { Commit, KindStore, ShardHistory, ShardStore } from "../../../src/actors/state/state.js";
import { actor, bytes, COMMITTED, FENCED } from "./samples.js";

interface Stage {
  readonly kind: KindStore;
  readonly shard: ShardStore;
  readonly elsewhere: () => Promise<KindStore>;
}

function entry(id: string, revision: number, fields: Partial<StoredEntry> = {}): StoredEntry {
  const event = { event: '{"type":"pay"}', exactEvent: null, omitted: null, bytes: 20 };
  return {
    id,
    incarnation: "i",
    revision,
    atMs: 100,
    source: "caller",
    version: "1",
    value: '"paid"',
    ...event,
    ...fields,
  };
}

const adding = (...entries: readonly StoredEntry[]): Commit => ({ history: { deletions: [], entries } });
const historyOf = (shard: ShardStore): ShardHistory => shard.history as ShardHistory;

function read(shard: ShardStore, id: string, query: Partial<EntryQuery> = {}): Promise<readonly StoredEntry[]> {
  return historyOf(shard).entries({ id, incarnation: "i", after: 0, limit: 99, bytesMax: 1e6, ...query });
}

async function revisions(...args: Parameters<typeof read>): Promise<number[]> {
  return (await read(...args)).map(({ revision }) => revision);
}

export function conformsToHistory(plainStage: () => Promise<Stage>): void {
  const stage = async (): Promise<Stage> => {
    const staged = await plainStage();
    await staged.kind.prepareHistory?.();
    return staged;
  };

  it("hands history entries to the next owner, with any text and bytes", async () => {
    const { shard, elsewhere } = await stage();
    const [id, text] = ["'; -- \uFFFF0000 😀", `nul \0, lone \uD800, mark \uFFFF0041, escape \\u0000 \\\0, quote " '`];
    const odd = { version: text, value: JSON.stringify({ [text]: text }), event: JSON.stringify({ type: text }) };
    const entries = [
      entry(id, 1, odd),
      entry(id, 2, { exactEvent: bytes("\0é"), isHandled: true }),
      entry(id, 3, { omitted: "redacted", isHandled: false }),
    ];
    expect(await shard.commit({ actors: [actor(id)], ...adding(...entries) })).toEqual(COMMITTED);
    await shard.release();
    const parsed = (each: StoredEntry) => ({ ...each, value: JSON.parse(each.value), event: JSON.parse(each.event) });
    expect((await read(await (await elsewhere()).claim(0), id)).map(parsed)).toEqual(entries.map(parsed));
  });

  it("changes no history in a commit that is fenced or repeats a key", async () => {
    const { kind, shard } = await stage();
    const other = await kind.claim(1);
    const keys = [{ id: "a", key: "k", expiresAtMs: 5 }];
    await shard.commit({ keys, ...adding(entry("a", 1)) });
    const history = { deletions: ["a"], entries: [entry("a", 2)] };
    const repeated = await Promise.all([shard.commit({ keys, history }), other.commit(adding(entry("b", 1)))]);
    expect(repeated).toMatchObject([{ status: "duplicate" }, COMMITTED]);
    const next = await kind.claim(0);
    const fenced = await Promise.all([shard.commit({ history }), other.commit(adding(entry("b", 2)))]);
    expect([...fenced, await historyOf(shard).expire(999)]).toEqual([FENCED, COMMITTED, FENCED]);
    expect([await revisions(next, "a"), await revisions(other, "b")]).toEqual([[1], [1, 2]]);
  });

  it("pages a history by revision, count and bytes, and replaces an entry that is written again", async () => {
    const { shard } = await stage();
    await shard.commit(adding(...[1, 2, 9, 10].map((revision) => entry("a", revision))));
    const pages = [{ after: 1, limit: 2 }, { bytesMax: 1 }, { bytesMax: 40 }, { bytesMax: 41 }, { after: 10 }];
    expect(await Promise.all(pages.map((page) => revisions(shard, "a", page)))).toEqual([
      [2, 9],
      [1],
      [1, 2],
      [1, 2, 9],
      [],
    ]);
    const again = [entry("a", 10, { source: "timer" }), entry("a", 11)];
    expect(await shard.commit(adding(...again))).toEqual(COMMITTED);
    expect(await read(shard, "a", { after: 9 })).toEqual(again);
  });

  it("keeps the incarnations of an id apart, and deletes all of them before it adds entries", async () => {
    const { shard } = await stage();
    await shard.commit(adding(entry("a", 1), entry("a", 2), entry("b", 1)));
    await shard.commit(
      adding(entry("a", 1, { incarnation: "z", atMs: 2 }), entry("a", 1, { incarnation: "c", atMs: 1 })),
    );
    expect(await historyOf(shard).incarnations("a", 9)).toEqual(["c", "z", "i"]);
    expect(await historyOf(shard).incarnations("a", 1)).toEqual(["c"]);
    await shard.commit({ history: { deletions: ["a", "nobody"], entries: [entry("a", 1, { incarnation: "new" })] } });
    expect(await historyOf(shard).incarnations("a", 9)).toEqual(["new"]);
    expect([await revisions(shard, "a"), await revisions(shard, "b")]).toEqual([[], [1]]);
  });

  it("removes expired history entries of its shard in batches, and no others", async () => {
    const { kind, shard } = await stage();
    const other = await kind.claim(1);
    const old = Array.from({ length: 5_100 }, (_, n) => entry("a", n + 2));
    await shard.commit(adding(entry("a", 1, { atMs: 101 }), ...old, entry("a", 6_000, { atMs: 101 }), entry("b", 1)));
    await other.commit(adding(entry("c", 1)));
    let batches = 0;
    for (let hasMore = true; hasMore; batches++) {
      const outcome = await historyOf(shard).expire(100);
      expect.assert(outcome.status === "committed");
      ({ hasMore } = outcome);
    }
    expect([batches, await revisions(shard, "a"), await revisions(other, "c")]).toEqual([2, [1, 6_000], [1]]);
    expect(await historyOf(shard).incarnations("b", 9)).toEqual([]);
  });
}
