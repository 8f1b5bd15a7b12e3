/** The store's API for a declared mapping from keys to values. It exists only at compile time. */
import type { StoreVersion } from "../../../machines/store/requests.js";
import type { HostWaitOptions } from "../client/client.js";
import type { PutOptions, Store, StoreHistory, StoreListOptions, StoreWatchOptions } from "./store-api.js";

type KeyOf<Values> = keyof Values & string;

/** The values of all keys that can begin with `Prefix`. */
type ValueBelow<Values, Prefix extends string> = {
  [Key in KeyOf<Values> as Key extends `${Prefix}${string}` ? Key : Prefix extends Key ? Key : never]: Values[Key];
} extends infer Matching
  ? Matching[keyof Matching]
  : never;

/** The current version of a key that exists. */
export type TypedEntry<Value> = Omit<StoreVersion, "value"> & { readonly value: Value };

/** A change or past version of a key. A deletion has no value. */
export type TypedVersion<Value> = Omit<StoreVersion, "value"> & { readonly value?: Value };

/**
 * A store whose keys and values are checked by the compiler; `stores<Values>(node)` returns it. Stored values are not
 * validated at run time, and transactions are untyped.
 */
export interface TypedStore<Values> extends Pick<Store, "transaction" | "health"> {
  get<Key extends KeyOf<Values>>(key: Key, options?: HostWaitOptions): Promise<TypedEntry<Values[Key]> | null>;
  put<Key extends KeyOf<Values>>(key: Key, value: Values[Key], options?: PutOptions): ReturnType<Store["put"]>;
  delete(key: KeyOf<Values>, options?: Omit<PutOptions, "isLeased">): ReturnType<Store["delete"]>;
  update<Key extends KeyOf<Values>>(
    key: Key,
    change: (value: Values[Key] | undefined) => Values[Key] | Promise<Values[Key]>,
    options?: PutOptions,
  ): Promise<Values[Key]>;
  list<Prefix extends string = "">(
    prefix?: Prefix,
    options?: StoreListOptions,
  ): Promise<{ readonly revision: number; readonly entries: readonly TypedEntry<ValueBelow<Values, Prefix>>[] }>;
  history<Key extends KeyOf<Values>>(
    key: Key,
    options?: Parameters<Store["history"]>[1],
  ): Promise<Pick<StoreHistory, "rest"> & { readonly versions: readonly TypedVersion<Values[Key]>[] }>;
  watch<Prefix extends string>(
    prefix: Prefix,
    options?: StoreWatchOptions,
  ): AsyncIterableIterator<TypedVersion<ValueBelow<Values, Prefix>>>;
}
