/** The store as users get it: without the library's own keys (`reserved-keys.ts`). */
import { propertyOf } from "../../base/mishaps.js";
import { checkUserKey, groupPrefixOf } from "./reserved-keys.js";
import type { Store, StoreListOptions, StoreWatchOptions } from "./store-api.js";

/** The store with all keys. */
export interface WholeStore extends Store {
  list(prefix?: string, options?: StoreListOptions, hidesLibrary?: boolean): ReturnType<Store["list"]>;
  watch(prefix: string, options?: StoreWatchOptions, hidesLibrary?: boolean): ReturnType<Store["watch"]>;
}

export function userStoreOf(store: WholeStore): Store {
  return {
    async get(key, options) {
      checkUserKey(key);
      return await store.get(key, options);
    },
    async put(key, value, options) {
      checkUserKey(key, "put");
      return await store.put(key, value, options);
    },
    async delete(key, options) {
      checkUserKey(key, "delete");
      return await store.delete(key, options);
    },
    async update(key, change, options) {
      checkUserKey(key, "put");
      return await store.update(key, change, options);
    },
    async transaction(transaction, options) {
      for (const part of ["compare", "success", "failure"]) checkKeysIn(propertyOf(transaction, part));
      return await store.transaction(transaction, options);
    },
    async list(prefix, options) {
      checkUserKey(prefix);
      return await store.list(prefix, options, groupPrefixOf(prefix) === undefined);
    },
    async history(key, options) {
      checkUserKey(key);
      return await store.history(key, options);
    },
    health: (options) => store.health(options),
    watch(prefix, options) {
      checkUserKey(prefix);
      return store.watch(prefix, options, groupPrefixOf(prefix) === undefined);
    },
  };
}

function checkKeysIn(part: unknown): void {
  if (!Array.isArray(part)) return;
  for (const each of part as readonly unknown[]) checkUserKey(propertyOf(each, "key"), propertyOf(each, "type"));
}
