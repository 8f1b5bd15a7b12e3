/** The shared state of a group lies in the store, among the user's keys. */
import { expect, it } from "vitest";
import { wholeStore } from "../../src/coordination/store/store.js";
import type { Node } from "../../src/index.js";
import { type Store, stores, workstreams } from "../../src/services.js";
import { inVirtualTime } from "./virtual-tree.js";

async function keysOf(store: Store, options = {}): Promise<readonly string[]> {
  return (await store.list("", options)).entries.map(({ key }) => key);
}

/** Opens a group whose state has one key. */
async function groupWithState(shop: Node) {
  const group = await workstreams(shop).open("g");
  await group.state.set("plan", "first");
  const [key = ""] = await keysOf(wholeStore(shop));
  return { group, key };
}

it("keeps the state when a program empties its store", () =>
  inVirtualTime(async ({ shop, a }) => {
    const store = stores(shop);
    const change = store.watch("").next();
    const { group } = await groupWithState(shop);
    await store.put("mine", 1);
    expect((await change).value).toMatchObject({ key: "mine" });
    for (const key of await keysOf(store)) await store.delete(key);
    await workstreams(a).work({ s: async ({ state }) => [state.snapshot, (await state.changeLog()).length] });
    await group.register({ id: "s" });
    expect(await group.converge()).toEqual({ s: [{ plan: "first" }, 1] });
    expect(await group.state.changeLog()).toMatchObject([{ key: "plan", value: "first" }]);
  }));

it("rejects a change of the state by its key", () =>
  inVirtualTime(async ({ shop }) => {
    const { group, key } = await groupWithState(shop);
    const store = stores(shop);
    const calls = [
      () => store.delete(key),
      () => store.put(key, 2),
      () => store.update(key, () => 2),
      () => store.transaction({ success: [{ type: "delete", key }] }),
    ];
    for (const call of calls) await expect(call()).rejects.toMatchObject({ reason: "INVALID_KEY" });
    expect(await group.state.get("plan")).toBe("first");
  }));

it("leaves a user's other keys below workstreams/ alone, in pages of any size", () =>
  inVirtualTime(
    async ({ shop }) => {
      const { group } = await groupWithState(shop);
      for (const name of ["a", "b", "c"]) await group.state.set(name, 1);
      await wholeStore(shop).put("workstreams/1700000000000900-0123456789abcdef/with-workspaces", 1);
      const store = stores(shop);
      const own = [
        "workstreams/1/plan",
        "workstreams/1700000000000900",
        "workstreams/42/plan",
        "workstreams/sales/plan",
      ];
      for (const key of own) await store.put(key, 1);
      expect(await keysOf(store)).toEqual(own);
      expect(await keysOf(store, { after: own[1], limit: 1 })).toEqual([own[2]]);
      for (const key of own) expect((await store.delete(key)).wasThere).toBe(true);
    },
    { store: { pageMax: 2 } },
  ));

it("lets a user read an older key that looks like a group's", () =>
  inVirtualTime(async ({ shop }) => {
    const prefix = "workstreams/1234567890123456/";
    await wholeStore(shop).put(`${prefix}mine`, 1);
    expect((await stores(shop).get(`${prefix}mine`))?.value).toBe(1);
    expect((await stores(shop).list(prefix)).entries).toMatchObject([{ value: 1 }]);
  }));
