/** The state that the streams of a group share: keys of the store below a prefix of the group's, each with the stream that wrote it. */
import { isSameData } from "../../machines/state/plain-data.js";
import type { StoreVersion } from "../../machines/store/requests.js";
import type { GroupSettings } from "../../machines/workstreams/requests.js";
import { waitOptionsOf } from "../base/async/deadline.js";
import { InvalidOptionError, WrongStateError } from "../base/errors.js";
import { callable, known, positiveInteger, record } from "../base/option-checks.js";
import { answerOf } from "../coordination/client/answers.js";
import { waitOf } from "../coordination/client/client.js";
import { text } from "../coordination/client/request-checks.js";
import type { UsedLease } from "../coordination/client/used-lease.js";
import { STORE } from "../coordination/host/store-pushes.js";
import type { Store, StoreDecided, StoreHistory, StoreTransaction } from "../coordination/store/store-api.js";
import { copyOf } from "./copy.js";
import type { Until, Within } from "./line.js";
import type { WorkstreamWaitOptions } from "./waiting.js";

/** One version of a key. */
export interface StateChange {
  readonly key: string;
  readonly value: unknown;
  /** Counts the key's versions from 1. */
  readonly version: number;
  /** Orders the changes of all keys. */
  readonly revision: number;
  readonly atMs: number;
  /** Who wrote it; null for the group's handle. */
  readonly stream: string | null;
}

interface ChangeLogOptions extends WorkstreamWaitOptions {
  /** Returns only this many of the latest changes. @default no limit */
  readonly limit?: number;
}

/** All methods throw what those of the store do. */
export interface SharedState {
  /** All values as of the last `sync`, and one's own writes. A stream syncs when it begins, after a checkpoint, and every `syncIntervalMs`. */
  readonly snapshot: Readonly<Record<string, unknown>>;
  /** The latest value; undefined for none. */
  get(key: string, wait?: WorkstreamWaitOptions): Promise<unknown>;
  /** Writes plain data. @throws WrongStateError if the state is `immutable` and the key has another value */
  set(key: string, value: unknown, wait?: WorkstreamWaitOptions): Promise<void>;
  /** Writes what `change` makes of the value, as a new version, and returns it. If another stream writes meanwhile, `change` is called again. */
  update<Value>(
    key: string,
    change: (value: Value | undefined) => Value | Promise<Value>,
    wait?: WorkstreamWaitOptions,
  ): Promise<Value>;
  /** Reads `snapshot` again. */
  sync(wait?: WorkstreamWaitOptions): Promise<void>;
  /** Every version of every key that the store remembers, oldest first; with `limit` only the latest so many. */
  changeLog(options?: ChangeLogOptions): Promise<readonly StateChange[]>;
}

interface StatePort {
  readonly store: Store;
  readonly group: string;
  readonly type: GroupSettings["state"];
  readonly stream: string | null;
  readonly within: Within;
  /** Of a stream: it writes under the lease of its attempt, until the signal aborts. */
  readonly attempt?: {
    readonly lease: UsedLease;
    readonly signal: AbortSignal;
    /** The attempt does not end before this has settled. */
    readonly follow: <Answer>(answer: Promise<Answer>) => Promise<Answer>;
  };
}

type Signed = Pick<StateChange, "value" | "stream">;

/** `reserved-keys.ts` knows this form, and keeps users away from it. */
export function statePrefix(group: string): string {
  return `workstreams/${group}/`;
}

export class StateInStore implements SharedState {
  readonly #port: StatePort;
  readonly #prefix: string;
  readonly #known = new Map<string, Pick<StateChange, "value" | "revision">>();
  #snapshot: SharedState["snapshot"] | null = null;

  constructor(port: StatePort) {
    this.#port = port;
    this.#prefix = statePrefix(port.group);
  }

  get snapshot(): SharedState["snapshot"] {
    return (this.#snapshot ??= Object.freeze(
      Object.fromEntries(Array.from(this.#known, ([key, { value }]) => [key, value])),
    ));
  }

  get(key: string, wait?: WorkstreamWaitOptions): Promise<unknown> {
    return this.#port.within(wait, async (until) => (await this.#read(key, until))?.value);
  }

  set(key: string, value: unknown, wait?: WorkstreamWaitOptions): Promise<void> {
    return this.#port.within(wait, async (until) => {
      const isWritten = await this.#write(key, value, { expected: this.#port.type === "immutable" ? 0 : null, until });
      // A retry may set again what its first attempt has set.
      if (isWritten || isSameData((await this.#read(key, until))?.value, value)) return;
      throw new WrongStateError(`the shared state is immutable, and ${key} has a value; make a new version by update`);
    });
  }

  update<Value>(
    key: string,
    change: (value: Value | undefined) => Value | Promise<Value>,
    wait?: WorkstreamWaitOptions,
  ): Promise<Value> {
    return this.#port.within(wait, async (until) => {
      callable("change", change);
      for (;;) {
        const present = await this.#read(key, until);
        const value = await change(present?.value as Value | undefined);
        if (await this.#write(key, value, { expected: present?.revision ?? 0, until })) return value;
      }
    });
  }

  async sync(wait?: WorkstreamWaitOptions): Promise<void> {
    const { entries } = await this.#port.store.list(this.#prefix, waitOf(wait));
    for (const entry of entries) this.#learn(this.#toChange(entry));
  }

  async changeLog(options: ChangeLogOptions = {}): Promise<readonly StateChange[]> {
    known("options", record("options", options), ["limit", "timeoutMs", "signal"]);
    const limit = positiveInteger("limit", options.limit ?? Number.MAX_SAFE_INTEGER);
    return this.#port.within(waitOptionsOf(options), (until) => this.#changeLog(limit, until));
  }

  async #changeLog(limit: number, until: Until): Promise<readonly StateChange[]> {
    const latest = (all: readonly StoreVersion[]) =>
      all.toSorted((one, other) => one.revision - other.revision).slice(-limit);
    const versions: (readonly StoreVersion[])[] = [];
    for (const entry of latest((await this.#port.store.list(this.#prefix, endedBy(until))).entries))
      versions.push(await this.#versions(entry, limit));
    return latest(versions.flat()).map((version) => this.#toChange(version));
  }

  /** This version of a key and those before it, at most `limit`. */
  async #versions(last: StoreVersion, limit: number): Promise<readonly StoreVersion[]> {
    const versions = [last];
    for (let oldest = last; oldest.version > 1 && versions.length < limit; oldest = versions.at(-1) ?? last) {
      const wanted = { before: oldest.revision, limit: Math.min(limit - versions.length, 100) };
      const page: StoreHistory = await this.#port.store.history(last.key, wanted);
      versions.push(...page.versions);
      if (page.rest !== "more") break;
    }
    return versions;
  }

  async #read(key: string, until: Until): Promise<StateChange | null> {
    const entry = await this.#port.store.get(this.#prefix + text("key", key), endedBy(until));
    return entry === null ? null : this.#toChange(entry);
  }

  /** Only if the key is at the revision `expected`, unless that is null. */
  async #write(
    name: string,
    given: unknown,
    { expected, until }: { readonly expected: number | null; readonly until: Until },
  ): Promise<boolean> {
    const { stream } = this.#port;
    const value = copyOf("value", given);
    if (value === undefined) throw new InvalidOptionError("value", value, "plain data");
    const key = this.#prefix + text("key", name);
    const compare = expected === null ? [] : [{ key, revision: expected }];
    const success = [{ type: "put", key, value: { value, stream } satisfies Signed }] as const;
    const { succeeded, revision } = await this.#transact({ compare, success }, until);
    if (succeeded) this.#learn({ key: name, value: this.#guard(value), revision });
    return succeeded;
  }

  /** The store would take any lease of the node, also a new one. Under the attempt's the host refuses what comes too late (WG1). */
  async #transact(transaction: StoreTransaction, until: Until): Promise<StoreDecided> {
    const { store, attempt } = this.#port;
    if (attempt === undefined) return store.transaction(transaction, endedBy(until));
    attempt.signal.throwIfAborted();
    until?.throwIfAborted();
    const request = { type: "store.transaction", failure: [], ...transaction };
    return answerOf(
      await attempt.follow(attempt.lease.propose({ service: STORE, request }, { until })),
    ) as StoreDecided;
  }

  #learn({ key, value, revision }: Pick<StateChange, "key" | "value" | "revision">): void {
    if (revision <= (this.#known.get(key)?.revision ?? 0)) return;
    this.#known.set(key, { value, revision });
    this.#snapshot = null;
  }

  #toChange({ key, value: signed, version, revision, atMs }: StoreVersion): StateChange {
    const { value, stream = null } = (signed ?? {}) as Partial<Signed>;
    return { key: key.slice(this.#prefix.length), value: this.#guard(value), version, revision, atMs, stream };
  }

  #guard(value: unknown): unknown {
    return this.#port.type === "immutable" ? freeze(value) : value;
  }
}

function endedBy(until: Until): WorkstreamWaitOptions {
  return until === undefined ? {} : { signal: until };
}

/** Bytes cannot be frozen. */
function freeze(value: unknown): unknown {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value;
  for (const part of Object.values(value)) freeze(part);
  return Object.freeze(value);
}
