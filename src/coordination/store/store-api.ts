/** The public types of the store. */
import type {
  StoreCompare,
  StoreHealth,
  StoreOperation,
  StoreResult,
  StoreVersion,
} from "../../../machines/store/requests.js";
import type { HostWaitOptions } from "../client/client.js";

export interface PutOptions extends HostWaitOptions {
  /**
   * The key lasts as long as this process: until it ends, or was silent for a whole lease. A process that puts the key again takes it over.
   *
   * A `put` without this option makes such a key permanent. An `update` without it leaves the key with its process.
   *
   * @default false
   */
  readonly isLeased?: boolean;
  /**
   * The fencing token of the lock that the writer holds. The write is rejected (`STALE_TOKEN`) once the key was written
   * with a greater token.
   *
   * Writes without a token are not checked. A deleted key's token is forgotten when the deletion leaves the history.
   *
   * @default none
   */
  readonly token?: number;
}

export interface StoreTransaction {
  /** All must hold for `success`. @default [] */
  readonly compare?: readonly StoreCompare[];
  /** Done together if all of `compare` holds. @default [] */
  readonly success?: readonly StoreOperation[];
  /** Done together otherwise. @default [] */
  readonly failure?: readonly StoreOperation[];
}

export interface StoreDecided {
  /** Of the store after it. */
  readonly revision: number;
  /** Whether all of `compare` held. */
  readonly succeeded: boolean;
  /** One for each operation that was done, in their order. */
  readonly results: readonly StoreResult[];
}

export interface StoreList {
  /** All is at least as new: a watch after this revision misses nothing that is not in the list. */
  readonly revision: number;
  /** In the order of their keys' UTF-16 units. */
  readonly entries: readonly StoreVersion[];
}

export interface StoreListOptions extends HostWaitOptions {
  /** The most keys to return. @default no limit */
  readonly limit?: number;
  /** Returns only keys that sort after this one. @default from the first key */
  readonly after?: string;
}

export interface StoreHistory {
  /** The latest first; a deletion has no value. */
  readonly versions: readonly StoreVersion[];
  /** `more`: ask on `before` the revision of the last one. `end`: there were none earlier. `forgotten`: there were, once. */
  readonly rest: "more" | "end" | "forgotten";
}

export interface StoreWatchOptions {
  /**
   * Goes on after this revision: that of a list, or of a change whose revision was read to its end; a transaction's changes have one.
   *
   * Revisions do not always grow by one. To resume a watch that stopped in the middle of a transaction, pass the
   * previous revision. You then receive the whole transaction again.
   *
   * @default the one that the call finds
   */
  readonly after?: number;
  /** Ends the loop. */
  readonly signal?: AbortSignal;
}

/**
 * Keys that begin with `ft/` are reserved for the library: writing one is rejected, and lists and watches leave out the
 * keys of runs and checkpoints. The same holds for the shared state of workstreams, below `workstreams/ID/`, where ID is
 * a number of 16 digits, with or without a suffix.
 *
 * All but `watch` throw RequestRefusedError (`reason`: `INVALID_KEY`, `VALUE_TOO_LARGE`, `STORE_FULL`, …), NotHostedError, WaitTimeoutError and
 * NodeEndedError; whatever writes throws LeaseLostError, too: then nobody can say whether it was written.
 */
export interface Store {
  /** The latest version of a key, with its `value`; null if it is not there. */
  get(key: string, options?: HostWaitOptions): Promise<StoreVersion | null>;
  /** Writes a value: plain data, not undefined. */
  put(
    key: string,
    value: unknown,
    options?: PutOptions,
  ): Promise<{ readonly revision: number; readonly version: number }>;
  delete(
    key: string,
    options?: Omit<PutOptions, "isLeased">,
  ): Promise<{ readonly revision: number; readonly wasThere: boolean }>;
  /**
   * Writes what `change` makes of the value (undefined if it is not there), and returns it. If somebody else writes meanwhile, `change` is
   * called again with that.
   *
   * @example
   * ```ts
   * const left = await stores(node).update("stock/A1", (stock: number) => stock - 1);
   * ```
   */
  update<Value>(key: string, change: (value: Value) => Value | Promise<Value>, options?: PutOptions): Promise<Value>;
  /**
   * Compares and writes in one decision. Only a long `list`, which reads in pages, can see a part of it.
   *
   * @example
   * ```ts
   * const { succeeded } = await stores(node).transaction({
   *   compare: [{ key: "task/7/owner", exists: false }],
   *   success: [{ type: "put", key: "task/7/owner", value: node.path, isLeased: true }],
   * });
   * ```
   */
  transaction(transaction: StoreTransaction, options?: HostWaitOptions): Promise<StoreDecided>;
  /** Lists the keys that begin with `prefix`, in order. @default all keys */
  list(prefix?: string, options?: HostWaitOptions & Pick<StoreListOptions, "limit" | "after">): Promise<StoreList>;
  /** Versions of a key, at most `limit`, with time and writer. @default the latest 100 */
  history(
    key: string,
    options?: HostWaitOptions & { readonly before?: number; readonly limit?: number },
  ): Promise<StoreHistory>;
  /** How much is in the store, and how far back it remembers. */
  health(options?: HostWaitOptions): Promise<StoreHealth & { readonly revision: number }>;
  /**
   * Every change of keys that begin with a text, in order, once; a deletion has version 0 and no value. It survives reconnects and another
   * host. It ends with the loop, the signal or the node.
   *
   * @throws RequestRefusedError (`reason`: `REVISION_GONE`: list the keys and go on from there; `TOO_MANY_WATCHES`), NotHostedError
   * @example
   * ```ts
   * const { revision, entries } = await stores(node).list("shop/");
   * for (const { key, value } of entries) console.log(key, value);
   * for await (const { key, value } of stores(node).watch("shop/", { after: revision })) console.log(key, value);
   * ```
   */
  watch(prefix: string, options?: StoreWatchOptions): AsyncIterableIterator<StoreVersion>;
}
