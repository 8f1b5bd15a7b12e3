/** Values by key that a whole tree agrees on. */
import type {
  StoreAnswer,
  StoreCompare,
  StoreHealth,
  StoreOperation,
  StorePush,
  StoreRequest,
  StoreResult,
  StoreVersion,
} from "../../../machines/store/requests.js";
import { callable, known, list, positiveInteger } from "../../option-checks.js";
import type { Endpoint } from "../../node/node.js";
import { answerOf } from "../client/answers.js";
import { type HostWaitOptions, type ServiceClient, WAIT_OPTIONS } from "../client/client.js";
import { perHost, type ServiceOptions } from "../client/per-host.js";
import { SerialQueue } from "../../async/serial-queue.js";
import { LeasedKeys } from "./leased-keys.js";
import { prefixOf, storeCompare, storeOperation, text } from "../client/request-checks.js";
import { STORE } from "../host/store-pushes.js";
import { StoreWatch } from "./store-watch.js";

export interface PutOptions extends HostWaitOptions {
  /**
   * The key lasts as long as this process: until it ends, or was silent for a whole lease. Whoever puts the key anew takes it over.
   * @default false
   */
  readonly isLeased?: boolean;
  /** Of the lock under which it is written: refused (`STALE_TOKEN`) once the key was written under a greater one. @default none */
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
   * @default the present one, once the host has taken the watch
   */
  readonly after?: number;
  /** Ends the loop. */
  readonly signal?: AbortSignal;
}

/**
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
   * Compares and writes in one decision, of which nobody sees a part.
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
  list(prefix?: string, options?: StoreListOptions): Promise<StoreList>;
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

const serviceOf = perHost((client) => new StoreOfNode(client));

/**
 * The store of the tree that a node is in; its root hosts it, see `hosting`.
 *
 * @example
 * ```ts
 * await stores(node).put("shop/open", true);
 * console.log((await stores(node).get("shop/open"))?.value);
 * ```
 */
export function stores(node: Endpoint, options?: ServiceOptions): Store {
  return serviceOf(node, options);
}

type AnswerOf<Type extends StoreAnswer["type"]> = Extract<StoreAnswer, { readonly type: Type }>;
type Listener = (push: StorePush) => void;

const DELETE_OPTIONS = ["token", ...WAIT_OPTIONS];
const PUT_OPTIONS = ["isLeased", ...DELETE_OPTIONS];

/** Capacity reserved for the value that a `get` in a transaction returns. */
const GET_BYTES = 8_192;

function answerBytesOf(request: StoreRequest): number {
  if (request.type !== "store.transaction") return 0;
  const gets = [request.success, request.failure].map((each) => each.filter(({ type }) => type === "get").length);
  return Math.max(...gets) * GET_BYTES;
}

class StoreOfNode implements Store {
  readonly #client: ServiceClient;
  readonly #leased = new LeasedKeys();
  readonly #watches = new Map<number, Listener>();
  readonly #collided = new SerialQueue();
  #ids = 0;

  constructor(client: ServiceClient) {
    this.#client = client;
    client.listen(STORE, (content) => {
      const push = content as StorePush;
      this.#watches.get(push.id)?.(push);
    });
  }

  async get(key: string, options: HostWaitOptions = {}): Promise<StoreVersion | null> {
    return (await this.#ask<"store.got">({ type: "store.get", key }, options)).entry;
  }

  async put(key: string, value: unknown, options: PutOptions = {}) {
    known("options", options, PUT_OPTIONS);
    const { timeoutMs: _, signal: __, ...how } = options;
    const operation = storeOperation("options", { type: "put", key, value, ...how });
    const request = { ...operation, type: "store.put" } as const;
    const { revision, version } = await this.#write<"store.put">(request, options, () => [operation]);
    return { revision, version };
  }

  async delete(key: string, options: Omit<PutOptions, "isLeased"> = {}) {
    known("options", options, DELETE_OPTIONS);
    const { timeoutMs: _, signal: __, ...how } = options;
    const operation = storeOperation("options", { type: "delete", key, ...how });
    const request = { ...operation, type: "store.delete" } as const;
    const { revision, wasThere } = await this.#write<"store.deleted">(request, options, () => [operation]);
    return { revision, wasThere };
  }

  async update<Value>(key: string, change: (value: Value) => Value | Promise<Value>, options: PutOptions = {}) {
    known("options", options, PUT_OPTIONS);
    callable("change", change);
    const { timeoutMs: _, signal: __, ...how } = options;
    const attempt = async (wait: HostWaitOptions): Promise<{ readonly value: Value } | null> => {
      const present = await this.get(key, wait);
      const value = await change(present?.value as Value);
      const compare = [{ key, revision: present?.revision ?? 0 }];
      const success = [{ type: "put", key, value, ...how } as const];
      return (await this.transaction({ compare, success }, wait)).succeeded ? { value } : null;
    };
    return this.#client.within(options, async (signal) => {
      const wait = signal === undefined ? {} : { signal };
      let written = await attempt(wait);
      // Of those that try together only one wins.
      while (written === null)
        written = await this.#collided.run(() => this.#client.within(wait, () => attempt(wait)), key);
      return written.value;
    });
  }

  async transaction(transaction: StoreTransaction, options: HostWaitOptions = {}): Promise<StoreDecided> {
    known("options", options, WAIT_OPTIONS);
    known("transaction", transaction, ["compare", "success", "failure"]);
    const { compare = [], success = [], failure = [] } = transaction;
    for (const [place, each] of list("compare", compare).entries()) storeCompare(`compare[${place}]`, each);
    for (const [place, each] of list("success", success).entries()) storeOperation(`success[${place}]`, each);
    for (const [place, each] of list("failure", failure).entries()) storeOperation(`failure[${place}]`, each);
    const request = { type: "store.transaction", compare, success, failure } as const;
    const done = ({ succeeded }: AnswerOf<"store.decided">) => (succeeded ? success : failure);
    const { revision, succeeded, results } = await this.#write<"store.decided">(request, options, done);
    return { revision, succeeded, results };
  }

  async list(prefix = "", options: StoreListOptions = {}): Promise<StoreList> {
    known("options", options, ["limit", "after", ...WAIT_OPTIONS]);
    const limit = positiveInteger("limit", options.limit ?? Number.MAX_SAFE_INTEGER);
    const first = options.after === undefined ? null : text("after", options.after);
    return this.#client.within(options, (signal) =>
      this.#list(prefixOf(prefix), first, limit, signal === undefined ? {} : { signal }),
    );
  }

  async #list(prefix: string, first: string | null, limit: number, wait: HostWaitOptions): Promise<StoreList> {
    const ask = (after: string | null, rest: number) =>
      this.#ask<"store.listed">({ type: "store.list", prefix, after, limit: rest }, wait);
    let { revision, entries, next } = await ask(first, limit);
    const all = [...entries];
    while (next !== null && all.length < limit) {
      ({ entries, next } = await ask(next, limit - all.length));
      all.push(...entries);
    }
    return { revision, entries: all };
  }

  async history(key: string, options: HostWaitOptions & { readonly before?: number; readonly limit?: number } = {}) {
    known("options", options, ["before", "limit", ...WAIT_OPTIONS]);
    const { before, limit = 100, ...wait } = options;
    positiveInteger("limit", limit);
    const request = { type: "store.history", key, before: before ?? null, limit } as const;
    const { versions, rest } = await this.#ask<"store.remembered">(request, wait);
    return { versions, rest };
  }

  async health(options: HostWaitOptions = {}) {
    const { health, revision } = await this.#ask<"store.health">({ type: "store.health" }, options);
    return { ...health, revision };
  }

  watch(prefix: string, options: StoreWatchOptions = {}): StoreWatch {
    known("options", options, ["after", "signal"]);
    const { after = null, signal } = options;
    const id = ++this.#ids;
    const listen = (listener: Listener) => {
      this.#watches.set(id, listener);
      return () => void this.#watches.delete(id);
    };
    return new StoreWatch({ client: this.#client, id, prefix: prefixOf(prefix), after, signal, listen });
  }

  async #ask<Type extends StoreAnswer["type"]>(request: StoreRequest, wait: HostWaitOptions): Promise<AnswerOf<Type>> {
    return answerOf(await this.#client.askWithin(wait, { service: STORE, request })) as AnswerOf<Type>;
  }

  #write<Type extends StoreAnswer["type"]>(
    request: StoreRequest,
    wait: HostWaitOptions,
    done: (answer: AnswerOf<Type>) => readonly StoreOperation[],
  ): Promise<AnswerOf<Type>> {
    return this.#client.within(wait, async (until) => {
      const lease = await this.#client.leaseToWrite();
      const options = { until, answerBytes: answerBytesOf(request) };
      const answer = answerOf(await lease.propose({ service: STORE, request }, options)) as AnswerOf<Type>;
      this.#leased.written({ lease, operations: done(answer), revision: answer.revision });
      return answer;
    });
  }
}
