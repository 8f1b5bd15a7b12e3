/** How long the idempotency key of a call is stored. */
import { expect, it } from "vitest";
import { actors } from "../../../src/actors.js";
import { Cluster, listKind } from "./kit.js";

const MINUTE_MS = 60_000;

it("keeps a generated key for its call's timeout and a margin, and a caller's key for keysMs", async () => {
  const cluster = new Cluster();
  const keptMs: number[] = [];
  const store = await cluster.state.open(listKind.name);
  const claim = store.claim.bind(store);
  store.claim = async (...args) => {
    const shard = await claim(...args);
    const commit = shard.commit.bind(shard);
    shard.commit = (changes) => {
      for (const { expiresAtMs } of changes.keys ?? []) keptMs.push(expiresAtMs - cluster.root.clock.wallNow());
      return commit(changes);
    };
    return shard;
  };
  const lists = actors(await cluster.host("a")).of(listKind);
  for (const options of [{ timeoutMs: MINUTE_MS }, { timeoutMs: 2_000 * MINUTE_MS }, { idempotencyKey: "60~r.1" }]) {
    await cluster.settle(lists.send("l", { type: "add", n: 1 }, { create: {}, ...options }));
  }
  expect(keptMs.map((ms) => Math.round(ms / MINUTE_MS))).toEqual([6, 2_005, 1_440]);
});

it("rejects a caller's key that has the form of a generated one", async () => {
  const lists = actors(await new Cluster().host("a")).of(listKind);
  await expect(lists.delete("l", { idempotencyKey: "\u000160~r.1" })).rejects.toMatchObject({ code: "INVALID_OPTION" });
});
