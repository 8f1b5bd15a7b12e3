/** They read and write some keys, each value once, and watch them. */
import { type Store, stores } from "../../../src/services.js";
import { codeOf } from "../../../src/base/mishaps.js";
import { firstImpossible } from "../../simulation/linearizability/check.js";
import { type KeyOperation, keyModel } from "../../simulation/linearizability/models.js";
import { type Leaf, pick, type Recorded, type Stage, type Users } from "./stage.js";

const KEYS = ["k/0", "k/1", "k/2"] as const;
/** Two keys that are only ever written together. */
const PAIR = ["pair/a", "pair/b"] as const;

export class StoreUsers implements Users {
  readonly #stage: Stage;
  readonly #histories = new Map<string, Recorded<KeyOperation>[]>([...KEYS, "pair"].map((key) => [key, []]));
  #values = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  async use(leaf: Leaf): Promise<void> {
    const { random } = this.#stage;
    const store = stores(leaf.node);
    const key = pick(random, ...KEYS);
    const value = `${leaf.name}:${++this.#values}`;
    const kind = random();
    if (kind < 0.3) return this.#get(store, key);
    if (kind < 0.5) return this.#put(store, key, value);
    if (kind < 0.6) return this.#delete(store, key);
    if (kind < 0.8) return this.#change(store, key, value);
    return kind < 0.9 ? this.#putPair(store, value) : this.#getPair(store);
  }

  async #get(store: Store, key: string): Promise<void> {
    const calledMs = this.#stage.nowMs;
    const entry = await store.get(key);
    const operation = { type: "get", value: entry?.value ?? null, version: entry?.version ?? 0 } as const;
    this.#histories.get(key)?.push({ operation, calledMs, returnedMs: this.#stage.nowMs });
  }

  async #put(store: Store, key: string, value: string): Promise<void> {
    const returned = this.#called(key, { type: "put", value, version: null });
    const { version } = await store.put(key, value);
    returned({ type: "put", value, version });
  }

  async #delete(store: Store, key: string): Promise<void> {
    const returned = this.#called(key, { type: "delete", wasThere: null });
    const { wasThere } = await store.delete(key);
    returned({ type: "delete", wasThere });
  }

  /** As `update` does it. Whether it was written is not known if the answer is missing. */
  async #change(store: Store, key: string, to: string): Promise<void> {
    const present = await store.get(key);
    const operation = { type: "change", from: present?.value ?? null, to } as const;
    const returned = this.#called(key, operation);
    const compare = [{ key, revision: present?.revision ?? 0 }];
    const { succeeded } = await store.transaction({ compare, success: [{ type: "put", key, value: to }] });
    returned(succeeded ? operation : null);
  }

  async #putPair(store: Store, value: string): Promise<void> {
    const returned = this.#called("pair", { type: "put", value, version: null });
    await store.transaction({ success: PAIR.map((key) => ({ type: "put", key, value })) });
    returned({ type: "put", value, version: null });
  }

  async #getPair(store: Store): Promise<void> {
    const calledMs = this.#stage.nowMs;
    const { results } = await store.transaction({ success: PAIR.map((key) => ({ type: "get", key })) });
    const [one, other] = results.map((result) => (result.type === "store.got" ? result.entry : null));
    if (one?.value !== other?.value)
      this.#stage.breaks(`the pair is ${String(one?.value)} and ${String(other?.value)}`);
    const operation = { type: "get", value: one?.value ?? null, version: one?.version ?? 0 } as const;
    this.#histories.get("pair")?.push({ operation, calledMs, returnedMs: this.#stage.nowMs });
  }

  /** An operation has begun; the returned function says how it ended, null if it did nothing. */
  #called(key: string, operation: KeyOperation): (result: KeyOperation | null) => void {
    const history = this.#histories.get(key) ?? [];
    const recorded = { operation, calledMs: this.#stage.nowMs, returnedMs: Infinity };
    history.push(recorded);
    return (result) => {
      if (result === null) history.splice(history.indexOf(recorded), 1);
      else Object.assign(recorded, { operation: result, returnedMs: this.#stage.nowMs });
    };
  }

  async conclude(leaf: Leaf): Promise<void> {
    for (const key of KEYS) await this.#get(stores(leaf.node), key);
    if (this.#stage.hasLost) return;
    for (const [key, history] of this.#histories) {
      const wrong = firstImpossible(keyModel, history);
      if (wrong === null) continue;
      const near = history.filter(({ calledMs }) => Math.abs(calledMs - wrong.calledMs) < 5_000);
      this.#stage.breaks(`the history of ${key} has no order: ${JSON.stringify(wrong)} among ${JSON.stringify(near)}`);
    }
  }
}

/** One watches all keys in each process: it gets every change once, in order. */
export class Watchers implements Users {
  readonly #stage: Stage;
  /** What was written, as the writers know. */
  readonly #written = new Set<number>();
  readonly #views = new Map<string, { from: number; readonly seen: Set<number> }>();

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  async use(leaf: Leaf): Promise<void> {
    const store = stores(leaf.node);
    if (this.#views.has(leaf.name)) return this.#write(store, leaf);
    const { revision } = await store.list("watched/");
    const view = { from: revision, seen: new Set<number>() };
    this.#views.set(leaf.name, view);
    void this.#watch(store, leaf, view).catch((error: unknown) => {
      this.#views.delete(leaf.name);
      const isGone = (error as { reason?: unknown }).reason === "REVISION_GONE";
      if (!isGone && codeOf(error) !== "NODE_ENDED") this.#stage.breaks(`a watch ended: ${String(error)}`);
    });
  }

  async #write(store: Store, leaf: Leaf): Promise<void> {
    const { revision } = await store.put(`watched/${leaf.node.path}`, leaf.name);
    this.#written.add(revision);
  }

  async #watch(store: Store, leaf: Leaf, { from, seen }: { from: number; seen: Set<number> }): Promise<void> {
    let latest = from;
    for await (const { revision } of store.watch("watched/", { after: from })) {
      if (revision <= latest) this.#stage.breaks(`${leaf.name} was told of ${revision} after ${latest}`);
      latest = revision;
      seen.add(revision);
      if (this.#stage.random() < 0.1) await leaf.pause(this.#stage.random() * 2_000);
    }
  }

  async conclude(): Promise<void> {
    if (this.#stage.hasLost) return;
    for (const [name, { from, seen }] of this.#views) {
      const until = Math.max(from, ...seen);
      const missed = [...this.#written].find((revision) => revision > from && revision <= until && !seen.has(revision));
      if (missed !== undefined) this.#stage.breaks(`${name} was not told of ${missed}`);
    }
  }
}
