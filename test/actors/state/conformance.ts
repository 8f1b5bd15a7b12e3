/** What every engine of the actors' storage must do. Each test uses a kind of its own. */
import { expect, it, onTestFinished } from "vitest";
import { NAME_BYTES_MAX } from "../../../src/base/actor-names.js";
import { compareIds } from "../../../src/actors/state/names.js";
import type { ActorFilter, ActorState, KindStore, ShardStore, StoredKey } from "../../../src/actors/state/state.js";
import { conformsToHistory } from "./history-conformance.js";
import { actor, bytes, COMMITTED, deadLetter, FENCED, idsOf, message } from "./samples.js";

/** Returns the state as one process has it. The processes 0 and 1 share their storage. */
export type StateOf = (process: 0 | 1) => ActorState;

interface Stage {
  readonly kind: KindStore;
  readonly shard: ShardStore;
  /** Opens the same kind in the other process. */
  readonly elsewhere: () => Promise<KindStore>;
}

let kinds = 0;

export function conformsToActorState(stateOf: StateOf): void {
  const open = (process: 0 | 1, name: string, shards: number): Promise<KindStore> => {
    const state = stateOf(process);
    onTestFinished(() => state.close());
    return state.open(name, { shards });
  };
  const stage = async (): Promise<Stage> => {
    const name = `kind-${++kinds}`;
    const kind = await open(0, name, 2);
    return { kind, shard: await kind.claim(0), elsewhere: () => open(1, name, 5) };
  };

  conformsToHistory(stage);

  it("records one identity and number of shards when two processes open a new kind at once", async () => {
    const name = `kind-${++kinds}`;
    const [first, second, other] = await Promise.all([open(0, name, 2), open(1, name, 3), open(0, `${name}b`, 1)]);
    expect([second.shards, second.identity]).toEqual([first.shards, first.identity]);
    expect(other.shards).toBe(1);
    expect(other.identity).not.toBe(first.identity);
    await expect(first.claim(first.shards)).rejects.toMatchObject({ code: "INVALID_OPTION" });
    await expect(open(0, "no.dots", 1)).rejects.toMatchObject({ code: "INVALID_PATH" });
    await expect(open(0, name, 0)).rejects.toMatchObject({ code: "INVALID_OPTION" });
    await expect(first.claim(0, { signal: AbortSignal.abort(new Error("no")) })).rejects.toThrow("no");
  });

  it("ends a page of messages at bytesMax, but not before its first message", async () => {
    const { shard } = await stage();
    await shard.commit({ messages: [1, 2, 3, 4].map((sequence) => message("parked", "a", sequence)) });
    const page = async (bytesMax: number): Promise<number[]> =>
      (await shard.messages({ box: "parked", queue: "a", after: 1, limit: 9, bytesMax })).map((each) => each.sequence);
    expect([await page(1), await page(6), await page(99)]).toEqual([[2], [2, 3], [2, 3, 4]]);
  });

  it("keeps queues of one name apart by their box, and trims a queue with wide gaps", async () => {
    const { shard } = await stage();
    const [parked, first, second] = [
      message("parked", "a", 1),
      message("answers", "a", 1),
      message("answers", "a", 900),
    ];
    await shard.commit({ messages: [parked, first, second] });
    expect(await shard.messages({ box: "answers", queue: "a", limit: Infinity })).toEqual([first, second]);
    await shard.commit({ trims: [{ box: "answers", queue: "a", through: 899 }] });
    expect(await shard.messages({ box: "answers", queue: "a", limit: Infinity })).toEqual([second]);
    expect(await shard.messages({ box: "parked", queue: "a", limit: 9 })).toEqual([parked]);
  });

  it("replaces the record of the initial context", async () => {
    const { kind, elsewhere } = await stage();
    expect(await kind.initialContext.read()).toBeNull();
    await kind.initialContext.write({ fields: ["a", "b"], migrateHash: 0 });
    await kind.initialContext.write({ fields: ["b", "migrate", "ü"], migrateHash: 2 ** 48 });
    const { initialContext } = await elsewhere();
    expect(await initialContext.read()).toEqual({ fields: ["b", "migrate", "ü"], migrateHash: 2 ** 48 });
    expect(initialContext.isKindNew).toBe(false);
  });

  it("reads the counters of a shard without a claim", async () => {
    const { shard, elsewhere } = await stage();
    await shard.commit({ counters: new Map(Object.entries({ a: 2 ** 48, b: -1, c: 3 })) });
    const counters = await (await elsewhere()).counters([0, 1], ["a", "b", "missing"]);
    expect([0, 1].map((each) => Object.fromEntries(counters.get(each) ?? []))).toEqual([{ a: 2 ** 48, b: -1 }, {}]);
  });

  it("names the actors that a large load leaves unread", async () => {
    const { shard } = await stage();
    const ids = Array.from({ length: 40 }, (_, at) => `a${at}`);
    await shard.commit({ actors: ids.map((id) => actor(id, { snapshot: new Uint8Array(60_000) })) });
    const { actors, unread = [] } = await shard.load(["nobody", ...ids]);
    expect([...actors.keys(), ...unread]).toEqual(ids);
    expect(unread.length > 0).toBe(stateOf(0).engine === "postgres");
  });

  it("has a kind once it has been opened, and does not record one that it is asked for", async () => {
    const name = `kind-${++kinds}`;
    const state = stateOf(1);
    onTestFinished(() => state.close());
    expect([await state.has(name), await state.has(name)]).toEqual([false, false]);
    await open(0, name, 1);
    expect([await state.has(name), await state.has(`${name}b`)]).toEqual([true, false]);
  });

  it("hands everything that was committed to the next owner, with a higher token", async () => {
    const { shard, elsewhere } = await stage();
    const full = actor("a", {
      status: "paused",
      states: ["paid", "paid.shipped"],
      tags: ["busy"],
      index: { cents: 1.5, sku: "A1", gift: false, coupon: null },
      note: "a state is missing",
      wakeAtMs: 1_800_000_000_002,
      expiresAtMs: Number.MAX_SAFE_INTEGER,
      snapshot: Uint8Array.from({ length: 256 }, (_, byte) => byte),
    });
    const [empty, sent, parked] = [
      actor("b", { snapshot: bytes("") }),
      message("outbox", "q", 1),
      message("parked", "a", 1),
    ];
    await shard.commit({ actors: [actor("a"), actor("gone")], counters: new Map([["sent", 1]]) });
    const outcome = await shard.commit({
      actors: [full, empty],
      deletions: ["gone", "never there"],
      keys: [{ id: "a", key: "k", expiresAtMs: 5 }],
      messages: [sent, parked],
      counters: new Map([["sent", Number.MAX_SAFE_INTEGER]]),
      deadLetters: [deadLetter("d", 7)],
    });
    expect(outcome).toEqual(COMMITTED);
    await shard.release();
    await shard.ended;
    expect(await shard.commit({ actors: [actor("late")] })).toEqual(FENCED);
    const kind = await elsewhere();
    expect(kind.shards).toBe(2);
    const next = await kind.claim(0);
    expect(next.token).toBeGreaterThan(shard.token);
    expect([[...next.counters], next.outboxQueues]).toEqual([[["sent", Number.MAX_SAFE_INTEGER]], ["q"]]);
    const keys = [
      { id: "a", key: "k" },
      { id: "b", key: "k" },
    ];
    const loaded = await next.load(["a", "b", "gone", "late"], keys);
    expect([[...loaded.actors.values()], loaded.keys]).toEqual([[full, empty], [keys[0]]]);
    expect(await next.messages({ box: "outbox", queue: "q", limit: 9 })).toEqual([sent]);
    expect(await next.messages({ box: "parked", queue: "a", limit: 9 })).toEqual([parked]);
    expect(await kind.deadLetters({ limit: 9 })).toEqual([deadLetter("d", 7)]);
  });

  it("fences the earlier claim of a shard, and no other shard", async () => {
    const { kind, shard } = await stage();
    const other = await kind.claim(1);
    expect(await shard.commit({})).toEqual(COMMITTED);
    const next = await kind.claim(0);
    const outcomes = await Promise.all(
      [shard, other].map((each) => each.commit({ actors: [actor(`of ${each.shard}`)] })),
    );
    expect(outcomes).toEqual([FENCED, COMMITTED]);
    expect([await shard.commit({}), await shard.expire(0), await next.commit({})]).toEqual([FENCED, FENCED, COMMITTED]);
    await shard.ended;
    expect(idsOf(await kind.list({ limit: 9 }))).toEqual(["of 1"]);
  });

  it("stores nothing of a commit that repeats a key, also after the actor was deleted", async () => {
    const { kind, shard } = await stage();
    const other = await kind.claim(1);
    const keyOf = (id: string, key: string) => ({ id, key, expiresAtMs: 5 });
    await shard.commit({ actors: [actor("a"), actor("b")], keys: [keyOf("a", "k")] });
    await shard.commit({ deletions: ["a"], messages: [message("outbox", "q", 1)] });
    const outcomes = await Promise.all([
      shard.commit({
        actors: [actor("a")],
        deletions: ["b"],
        keys: [keyOf("b", "k"), keyOf("a", "k")],
        messages: [message("outbox", "q", 2)],
        trims: [{ box: "outbox", queue: "q", through: 1 }],
        counters: new Map([["sent", 2]]),
        deadLetters: [deadLetter("d", 7)],
      }),
      other.commit({ actors: [actor("c")], keys: [keyOf("c", "k")] }),
    ]);
    expect(outcomes).toEqual([{ status: "duplicate", keys: [{ id: "a", key: "k" }] }, COMMITTED]);
    expect(idsOf(await kind.list({ limit: 9 }))).toEqual(["b", "c"]);
    expect(await shard.messages({ box: "outbox", queue: "q", limit: 9 })).toEqual([message("outbox", "q", 1)]);
    expect(await kind.deadLetters({ limit: 9 })).toEqual([]);
    expect(await shard.commit({ keys: [keyOf("b", "k")] })).toEqual(COMMITTED);
    expect((await kind.claim(0)).counters.size).toBe(0);
  });

  it("frees keys, but only with a commit that it stores", async () => {
    const { kind, shard } = await stage();
    const [freed, kept] = ["freed", "kept"].map((key) => ({ id: "a", key, expiresAtMs: 100 })) as [
      StoredKey,
      StoredKey,
    ];
    await shard.commit({ keys: [freed, kept] });
    expect(await shard.commit({ keys: [kept], freedKeys: [freed] })).toEqual({
      status: "duplicate",
      keys: [{ id: "a", key: "kept" }],
    });
    const next = await kind.claim(0);
    expect((await shard.commit({ freedKeys: [freed] })).status).toBe("fenced");
    expect((await next.load([], [freed, kept])).keys).toHaveLength(2);
    expect(await next.commit({ freedKeys: [freed] })).toEqual(COMMITTED);
    expect((await next.load([], [freed, kept])).keys).toEqual([{ id: "a", key: "kept" }]);
  });

  it("keeps queues in order, trims them, and forgets the empty ones", async () => {
    const { kind, shard } = await stage();
    const read = async (queue: string, after: number, limit: number): Promise<number[]> =>
      (await shard.messages({ box: "outbox", queue, after, limit })).map(({ sequence }) => sequence);
    const queued = [10, 2, 1, 9].map((sequence) => message("outbox", "q", sequence));
    await shard.commit({ messages: [...queued, message("outbox", "emptied", 1), message("outbox", "refilled", 1)] });
    expect(await read("q", 1, 2)).toEqual([2, 9]);
    await shard.commit({
      trims: ["q", "emptied", "refilled", "unknown"].map((queue) => ({ box: "outbox", queue, through: 2 })),
      messages: [message("outbox", "refilled", 2)],
    });
    expect([await read("q", 0, Infinity), await read("refilled", 0, 9)]).toEqual([[9, 10], [2]]);
    expect((await kind.claim(0)).outboxQueues.toSorted()).toEqual(["q", "refilled"]);
  });

  it("pages through the wake times of one shard", async () => {
    const { kind, shard } = await stage();
    const times = { e: 30, d: 10, c: 20, b: 20, a: 31, moved: 1, sleeping: null };
    await shard.commit({ actors: Object.entries(times).map(([id, wakeAtMs]) => actor(id, { wakeAtMs })) });
    await shard.commit({ actors: [actor("moved")] });
    await (await kind.claim(1)).commit({ actors: [actor("elsewhere", { wakeAtMs: 1 })] });
    const after = { id: "b", wakeAtMs: 20 };
    expect(await shard.wakeTimes({ untilMs: 30, limit: 2 })).toEqual([{ id: "d", wakeAtMs: 10 }, after]);
    expect(idsOf(await shard.wakeTimes({ untilMs: 30, after, limit: 9 }))).toEqual(["c", "e"]);
  });

  it("lists, counts and scans in a process that has claimed nothing", async () => {
    const { kind, shard, elsewhere } = await stage();
    const a = actor("a", { states: ["paid", "paid.shipped"], tags: ["x", "y"], index: { n: 1, sku: "A" } });
    const b = actor("b", { states: ["paid"], tags: ["x"], index: { n: "1", none: null }, version: "2" });
    const c = actor("c", { status: "done", updatedAtMs: a.updatedAtMs + 1 });
    await shard.commit({ actors: [c, a], deadLetters: [deadLetter("old", 1), deadLetter("new", 3)] });
    await (await kind.claim(1)).commit({ actors: [b], deadLetters: [deadLetter("between", 2)] });
    const reader = await elsewhere();
    const cases: readonly (readonly [ActorFilter, string])[] = [
      [{}, "abc"],
      [{ states: ["paid"] }, "ab"],
      [{ states: ["paid", "paid.shipped"] }, "a"],
      [{ tags: ["y", "x"] }, "a"],
      [{ index: { n: 1 } }, "a"],
      [{ index: { none: null } }, "b"],
      [{ status: "done" }, "c"],
      [{ version: "2", tags: ["x"] }, "b"],
      [{ updatedSinceMs: c.updatedAtMs }, "c"],
      [{ updatedSinceMs: 0, updatedBeforeMs: c.updatedAtMs }, "ab"],
      [{ updatedBeforeMs: 0 }, ""],
      [{ shards: [0] }, "ac"],
      [{ shards: [] }, ""],
    ];
    for (const [filter, ids] of cases) expect(idsOf(await kind.list({ ...filter, limit: 9 })).join("")).toBe(ids);
    const { format: _format, snapshot: _snapshot, ...summary } = b;
    expect(await reader.list({ after: "a", limit: 1 })).toEqual([summary]);
    expect([await reader.scan({ limit: 2 }), await reader.scan({ after: "b", limit: 2 })]).toEqual([[a, b], [c]]);
    await shard.commit({ actors: [actor("d")] });
    expect(idsOf(await reader.scan({ after: "c", limit: 2 }))).toEqual(["d"]);
    expect(await reader.count()).toEqual({
      total: 4,
      byStatus: new Map(Object.entries({ active: 3, done: 1 })),
      byState: new Map(Object.entries({ paid: 2, "paid.shipped": 1, unpaid: 2 })),
      byVersion: new Map(Object.entries({ 1: 3, 2: 1 })),
    });
    expect((await kind.count({ states: ["paid"], shards: [1] })).total).toBe(1);
    expect((await reader.deadLetters({ limit: 2 })).map(({ key }) => key)).toEqual(["new", "between"]);
    expect(await shard.commit({})).toEqual(COMMITTED);
  });

  it("keeps any text as it is, and orders ids by code point", async () => {
    const { kind, shard } = await stage();
    const longest = Array.from({ length: NAME_BYTES_MAX }, (_, n) => String.fromCodePoint(33 + (n ** 3 % 89))).join("");
    const ids = [
      "'; --",
      "$1 ?",
      "B",
      "\\u0000",
      "__proto__",
      "a",
      "é",
      "\uFFFF",
      "\uFFFF0000",
      "😀",
      longest,
    ].toSorted(compareIds);
    const text = `nul \0, lone \uD800 \uDC00, mark \uFFFF0041, escape \\u0000 \\\0, quote " ' ${"long ".repeat(2_000)}`;
    const index = Object.fromEntries([
      [text, text],
      ["__proto__", "own"],
    ]);
    const rows = ids.map((id) =>
      actor(id, { states: [text], tags: [text], index, note: text, version: text, format: text }),
    );
    const keys = ids.map((id) => ({ id, key: id }));
    const changes = {
      actors: rows,
      keys: keys.map((key) => ({ ...key, expiresAtMs: 5 })),
      messages: ids.map((id) => message("outbox", id, 1)),
      counters: new Map(ids.map((id) => [id, 1])),
      deadLetters: [{ ...deadLetter("\uFFFF", 1), reason: text }],
    };
    expect(await shard.commit(changes)).toEqual(COMMITTED);
    expect(ids.slice(-3)).toEqual(["\uFFFF", "\uFFFF0000", "😀"]);
    expect(await kind.scan({ states: [text], tags: [text], index, version: text, limit: 99 })).toEqual(rows);
    expect(idsOf(await kind.list({ after: "\uFFFF", limit: 99 }))).toEqual(ids.slice(-2));
    expect(await shard.load(ids, keys)).toEqual({ actors: new Map(rows.map((row) => [row.id, row])), keys });
    expect(await kind.deadLetters({ limit: 1 })).toEqual(changes.deadLetters);
    const next = await kind.claim(0);
    expect([next.counters, next.outboxQueues.toSorted(compareIds)]).toEqual([changes.counters, ids]);
  });

  it("commits more than fits into one record of a log", async () => {
    const { kind, shard, elsewhere } = await stage();
    const size = Math.min(kind.valueBytesMax, 1_100_000) - 20;
    const rows = ["a", "b", "c"].map((id, n) => actor(id, { snapshot: new Uint8Array(size).fill(n + 1) }));
    expect(await shard.commit({ actors: rows })).toEqual(COMMITTED);
    const read = await (await elsewhere()).scan({ limit: 9 });
    expect(read.map(({ snapshot }, n) => Buffer.compare(snapshot, rows[n]?.snapshot ?? bytes("")))).toEqual([0, 0, 0]);
  });

  it("deletes what has expired in batches, and nothing else", async () => {
    const { kind, shard } = await stage();
    const keys = Array.from({ length: 5_500 }, (_, n) => ({
      id: "a",
      key: `k${n}`,
      expiresAtMs: n === 0 ? 1_002 : 1_001,
    }));
    const actors = [actor("a"), actor("due", { expiresAtMs: 1_001 }), actor("later", { expiresAtMs: 1_002 })];
    await shard.commit({ actors, keys, deadLetters: [deadLetter("due", 1), deadLetter("later", 2)] });
    await (await kind.claim(1)).commit({ actors: [actor("other", { expiresAtMs: 1 })] });
    const batches: (readonly string[])[] = [];
    for (let hasMore = true; hasMore;) {
      const outcome = await shard.expire(1_001);
      expect.assert(outcome.status === "committed");
      batches.push(outcome.ids);
      ({ hasMore } = outcome);
    }
    expect([batches.length > 1, batches.flat()]).toEqual([true, ["due"]]);
    expect((await shard.load([], keys)).keys).toEqual([{ id: "a", key: "k0" }]);
    expect(idsOf(await kind.list({ limit: 9 }))).toEqual(["a", "later", "other"]);
    expect(await kind.deadLetters({ limit: 9 })).toEqual([deadLetter("later", 2)]);
  });
}
