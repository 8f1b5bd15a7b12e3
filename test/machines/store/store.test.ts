/** What the store decides, case by case: each invariant SV1 to SV6, its limits, and what watchers and histories can tell. */
import { describe, expect, it } from "vitest";
import type { StoreChanges, StoreOperation } from "../../../machines/store/requests.js";
import { Store } from "./kit.js";

const put = (key: string, value: unknown): StoreOperation => ({ type: "put", key, value });

describe("values by key", () => {
  it("a put creates a key, changes it, and says which version that is", () => {
    const store = new Store();
    expect(store.put("shop/stock", 3)).toEqual({ type: "store.put", version: 1, revision: 1 });
    expect(store.put("shop/stock", 2)).toEqual({ type: "store.put", version: 2, revision: 2 });
    expect(store.get("shop/stock")).toEqual({
      key: "shop/stock",
      value: 2,
      version: 2,
      revision: 2,
      created: 1,
      lease: null,
      token: 0,
      atMs: 1_000_000,
      by: "node.a",
    });
  });

  it("a key that was deleted begins anew (SV2)", () => {
    const store = new Store();
    store.put("x", 1);
    expect(store.delete("x")).toEqual({ type: "store.deleted", wasThere: true, revision: 2 });
    expect(store.delete("x")).toEqual({ type: "store.deleted", wasThere: false, revision: 2 });
    expect(store.get("x")).toBeNull();
    store.put("x", null);
    expect(store.get("x")).toMatchObject({ value: null, version: 1, revision: 3, created: 3 });
  });

  it("lists below a prefix in order, a page at a time", () => {
    const store = new Store();
    for (const key of ["b", "a/2", "a/10", "a", "a/1", "a0"]) store.put(key, 0);
    expect(store.list()).toEqual({ keys: ["a", "a/1", "a/10", "a/2", "a0", "b"], next: null });
    expect(store.list("a/", null, 2)).toEqual({ keys: ["a/1", "a/10"], next: "a/10" });
    store.delete("a/10");
    expect(store.list("a/", "a/10", 2)).toEqual({ keys: ["a/2"], next: null });
    expect(store.list("c")).toEqual({ keys: [], next: null });
  });

  it("an answer has as many entries as fit into it, and at least one", () => {
    const store = new Store({ pageBytesMax: 100 });
    for (const key of ["a", "b", "c"]) store.put(key, "x".repeat(60));
    expect(store.list()).toEqual({ keys: ["a", "b"], next: "b" });
    store.put("a", "x".repeat(600));
    expect(store.list()).toEqual({ keys: ["a"], next: "a" });
  });
});

describe("transactions", () => {
  const decide = (store: Store, compare: object) =>
    store.ask("a", {
      type: "store.transaction",
      compare: [{ key: "x", ...compare }],
      success: [{ type: "get", key: "x" }],
      failure: [],
    });

  it.each([
    [{ value: { n: [1, 2] } }, true],
    [{ value: { n: [2, 1] } }, false],
    [{ value: 1, is: "unequal" }, true],
    [{ version: 2 }, true],
    [{ version: 2, revision: 2, created: 1 }, true],
    [{ version: 2, revision: 1 }, false],
    [{ version: 3, is: "less" }, true],
    [{ revision: 2, is: "greater" }, false],
    [{ exists: true }, true],
    [{ exists: false }, false],
  ])("%o of the second version: %s", (compare, succeeded) => {
    const store = new Store();
    store.put("x", 0);
    store.put("x", { n: [1, 2] });
    expect(decide(store, compare)).toMatchObject({ type: "store.decided", revision: 2, succeeded });
  });

  it.each([
    [{ exists: false }, true],
    [{ version: 0 }, true],
    [{ revision: 1, is: "less" }, true],
    [{ value: 1, is: "unequal" }, false],
  ])("%o of a key that is not there: %s", (compare, succeeded) => {
    expect(decide(new Store(), compare)).toMatchObject({ succeeded });
  });

  it("claims a task once: compare and put are one decision", () => {
    const store = new Store();
    store.put("task/1/owner", "nobody");
    const claim = (lease: string) =>
      store.ask(lease, {
        type: "store.transaction",
        compare: [{ key: "task/1/owner", value: "nobody" }],
        success: [put("task/1/owner", lease), put("task/1/state", "claimed")],
        failure: [{ type: "get", key: "task/1/owner" }],
      });
    expect(claim("a")).toMatchObject({ succeeded: true, revision: 2 });
    expect(claim("b")).toMatchObject({ succeeded: false, revision: 2, results: [{ entry: { value: "a" } }] });
    expect(store.get("task/1/state")).toMatchObject({ revision: 2 });
  });

  it("all of it counts, or nothing (SV1)", () => {
    const store = new Store({ keysMax: 2 });
    store.put("x", 1, { token: 7 });
    const transact = (...success: readonly StoreOperation[]) =>
      store.ask("a", { type: "store.transaction", compare: [], success, failure: [] });
    expect(transact(put("y", 1), { type: "put", key: "x", value: 2, token: 6 })).toBe("STALE_TOKEN");
    expect(transact(put("y", 1), put("z", 1))).toBe("TOO_MANY_KEYS");
    expect(transact(put("y", 1), put("y", 2))).toBe("DUPLICATE_KEY");
    expect(store.list().keys).toEqual(["x"]);
    expect(transact({ type: "delete", key: "x" }, put("y", 1), put("z", 1))).toMatchObject({ succeeded: true });
  });
});

describe("history", () => {
  it("tells a key's versions, the latest first, also across its deletion", () => {
    const store = new Store();
    for (const value of [1, 2]) store.put("x", value);
    store.delete("x");
    store.put("x", 3);
    const values = (before: number | null, limit: number) => {
      const { versions, rest } = store.history("x", before, limit);
      return [versions.map(({ value }) => value ?? "deleted"), rest];
    };
    expect(values(null, 10)).toEqual([[3, "deleted", 2, 1], "end"]);
    expect(values(null, 2)).toEqual([[3, "deleted"], "more"]);
    expect(values(3, 2)).toEqual([[2, 1], "end"]);
  });

  it("forgets the oldest changes, never the latest version of a key (SV4)", () => {
    const store = new Store({ historyMax: 3 });
    store.put("old", "kept");
    for (const value of [1, 2, 3, 4, 5]) store.put("x", value);
    expect(store.get("old")).toMatchObject({ value: "kept" });
    expect(store.history("x")).toMatchObject({
      versions: [{ value: 5 }, { value: 4 }, { value: 3 }],
      rest: "forgotten",
    });
    expect(store.health).toMatchObject({ revision: 6, health: { keys: 2, changes: 3, oldest: 3 } });
    store.put("old", "new");
    expect(store.history("old")).toMatchObject({ versions: [{ value: "new" }], rest: "forgotten" });
  });

  it("is bounded in bytes, too, and leaves nothing behind", () => {
    const store = new Store({ pastBytesMax: 200 });
    for (let each = 0; each < 20; each += 1) store.put("x", "y".repeat(50));
    expect(store.health.health).toMatchObject({ keys: 1, bytes: 52, pastBytes: 156 });
    store.delete("x");
    for (let each = 0; each < 300; each += 1) {
      store.put(`k${each}`, 1);
      store.delete(`k${each}`);
    }
    expect(store.health.health.keys).toBe(0);
    expect(store.health.health.pastBytes).toBeLessThanOrEqual(200);
    expect(store.tables.size("versions")).toBe(store.health.health.changes);
    expect(store.tables.size("deleted")).toBeLessThanOrEqual(store.health.health.changes);
  });
});

describe("watches", () => {
  it("tell what changes below a prefix, and whom it concerns", () => {
    const store = new Store();
    expect(store.watch("w", "shop/")).toEqual({ type: "store.watched", revision: 0 });
    store.watch("v", "");
    store.put("shop/a", 1);
    store.put("other", 1);
    store.delete("shop/a");
    const [first, second, ...rest] = store.hear("w");
    expect(first).toMatchObject({ id: 1, after: 0, revision: 1, changes: [{ key: "shop/a", value: 1 }] });
    expect(second).toMatchObject({ after: 1, revision: 3, changes: [{ key: "shop/a", version: 0 }] });
    expect(rest).toEqual([]);
    expect(store.hear("v").map(({ revision }) => revision)).toEqual([1, 2, 3]);
  });

  it("changes are told from any revision that is remembered, without a gap (SV3)", () => {
    const store = new Store({ pageMax: 2 });
    for (const value of [1, 2, 3, 4, 5]) store.put("x", value);
    const seen: unknown[] = [];
    for (let last = 1, isComplete = false; !isComplete;) {
      const answer = store.since(last, "x") as StoreChanges;
      seen.push(...answer.changes.map(({ value }) => value));
      ({ revision: last, isComplete } = answer);
    }
    expect(seen).toEqual([2, 3, 4, 5]);
  });

  it("a page never ends within a revision", () => {
    const store = new Store({ pageMax: 1 });
    const success = [put("a", 1), put("b", 1), put("c", 1)];
    store.ask("a", { type: "store.transaction", compare: [], success, failure: [] });
    store.put("a", 2);
    expect(store.since(0)).toMatchObject({ revision: 1, isComplete: false, changes: [{}, {}, {}] });
  });

  it("an answer ends, also where nothing below the prefix has changed for long", () => {
    const store = new Store();
    for (let value = 0; value < 2_100; value += 1) store.put("x", value);
    expect(store.since(0, "y")).toMatchObject({ revision: 2_000, isComplete: false, changes: [] });
  });

  it("a revision that is gone is refused, and one that this store never had", () => {
    const store = new Store({ historyMax: 2 });
    for (const value of [1, 2, 3, 4]) store.put("x", value);
    expect(store.since(1)).toBe("REVISION_GONE");
    expect(store.since(2)).toMatchObject({ changes: [{ value: 3 }, { value: 4 }] });
    expect(store.since(9)).toBe("REVISION_GONE");
    store.lastToken = 100;
    store.put("x", 5);
    expect(store.since(50)).toBe("REVISION_GONE");
  });

  it("end when they are cancelled, and with their client; nothing is left of them", () => {
    const store = new Store();
    store.watch("w", "a", 1);
    store.watch("w", "b", 2);
    store.watch("v", "b");
    store.ask("w", { type: "store.unwatch", id: 1 });
    store.put("a", 1);
    store.leave("w");
    store.put("b", 1);
    expect(store.hear("w")).toEqual([]);
    expect(store.hear("v")).toHaveLength(1);
    expect(store.watches.size).toBe(1);
    store.ask("v", { type: "store.unwatch", id: 1 });
    expect(store.tables.names.filter((name) => name.startsWith("watch"))).toEqual([]);
  });

  it("with the same id replace each other", () => {
    const store = new Store();
    store.watch("w", "a", 1);
    store.watch("w", "a", 1);
    store.watch("w", "b", 1);
    store.put("a", 1);
    store.put("b", 1);
    expect(store.hear("w")).toMatchObject([{ after: 0, revision: 2 }]);
  });

  it("go on at the next host, which says where it begins", () => {
    const store = new Store();
    store.watch("w", "a", 7);
    store.put("a", 1);
    store.takeOver();
    store.put("a", 2);
    expect(store.hear("w").map(({ id, after, revision }) => [id, after, revision])).toEqual([
      [7, 0, 1],
      [7, 1, 1],
      [7, 1, 2],
    ]);
  });

  it("are bounded for each client", () => {
    const store = new Store({ watchesMax: 1 });
    store.watch("w", "a", 1);
    expect(store.watch("w", "b", 2)).toBe("TOO_MANY_WATCHES");
    expect(store.watch("w", "b", 1)).toMatchObject({ type: "store.watched" });
  });
});

describe("leases and tokens", () => {
  it("a key that was put for a lease ends with it, unless it was put otherwise since (SV5)", () => {
    const store = new Store();
    for (const key of ["x", "y", "z"]) store.put(key, 1, { lease: "a", isLeased: true });
    store.put("y", 2, { lease: "b" });
    store.put("z", 2, { lease: "b", isLeased: true });
    store.leave("a");
    expect(store.list().keys).toEqual(["y", "z"]);
    store.leave("b");
    expect(store.list().keys).toEqual(["y"]);
  });

  it("many keys of a lease end in parts", () => {
    const store = new Store();
    for (let each = 0; each < 150; each += 1) store.put(`k${each}`, 1, { isLeased: true });
    store.leave("a");
    expect(store.list().keys).toHaveLength(86);
    store.pass(1);
    expect(store.list().keys).toEqual([]);
    expect(store.alarms).toEqual(["history"]);
  });

  it("a write under a token is refused after a greater one, also when the key was deleted meanwhile (SV6)", () => {
    const store = new Store();
    store.put("x", 1, { token: 5 });
    expect(store.put("x", 2, { token: 5 })).toMatchObject({ version: 2 });
    store.delete("x", { token: 8 });
    expect(store.put("x", 3, { token: 5 })).toBe("STALE_TOKEN");
    expect(store.put("x", 3, { token: 8 })).toMatchObject({ version: 1 });
    store.put("x", 4);
    expect(store.delete("x", { token: 7 })).toBe("STALE_TOKEN");
  });
});

describe("limits", () => {
  const small = { valueBytesMax: 10, keysMax: 1, bytesMax: 10, operationsMax: 1 };
  const refused = (request: Parameters<Store["decide"]>[1]) => {
    const store = new Store(small);
    store.put("x", 1);
    const decision = store.decide("a", request);
    return "refusal" in decision ? [decision.refusal.code, decision.refusal.message] : decision;
  };

  it.each([
    ["INVALID_KEY", "key must have 1 to 512 characters, got 0", "", 1],
    ["INVALID_KEY", "key must have 1 to 512 characters, got 513", "x".repeat(513), 1],
    ["INVALID_VALUE", "value of x must be plain data, got undefined: delete the key, or store null", "x", undefined],
    [
      "VALUE_TOO_LARGE",
      "value of x must take at most 10 bytes (valueBytesMax), got 21: store it elsewhere and put a reference to it under this key",
      "x",
      "ä".repeat(10),
    ],
    ["TOO_MANY_KEYS", "keys must be at most 1 (keysMax), got 2: delete some, or raise the limit at the host", "y", 1],
    [
      "STORE_FULL",
      "bytes must be at most 10 in all (bytesMax), got 11: delete some keys, or raise the limit at the host",
      "x",
      "123456789",
    ],
  ])("%s: %s", (code, message, key, value) => {
    expect(refused({ type: "store.put", key, value })).toEqual([code, message]);
  });

  it("TOO_MANY_OPERATIONS", () => {
    const success = [put("x", 1), put("y", 1)];
    expect(refused({ type: "store.transaction", compare: [], success, failure: [] })).toEqual([
      "TOO_MANY_OPERATIONS",
      "operations must be at most 1 (operationsMax), got 2",
    ]);
  });
});
