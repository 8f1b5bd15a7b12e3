/** A store with its host and clients: short ways to ask, and what watchers are told. */
import type { Notice } from "../../../machines/state/log-machine.js";
import type {
  StoreAnswer,
  StoreChanges,
  StoreNotice,
  StoreOptions,
  StorePush,
  StoreRequest,
  StoreVersion,
} from "../../../machines/store/requests.js";
import { STORE_HOST } from "../../../machines/store/requests.js";
import { createStore } from "../../../machines/store/store.js";
import { StoreWatches } from "../../../machines/store/watches.js";
import { LogHost } from "../log-host.js";

type AnswerTo<Type extends StoreAnswer["type"]> = Extract<StoreAnswer, { readonly type: Type }>;

export class Store extends LogHost<StoreRequest, StoreAnswer, StoreNotice> {
  watches = new StoreWatches();
  /** What each client was told. */
  readonly heard = new Map<string, StorePush[]>();

  constructor(options: StoreOptions = {}) {
    super(createStore(options));
  }

  put(key: string, value: unknown, more: { isLeased?: boolean; token?: number; lease?: string } = {}) {
    const { lease = "a", ...rest } = more;
    return this.ask(lease, { type: "store.put", key, value, ...rest });
  }

  delete(key: string, more: { token?: number } = {}) {
    return this.ask("a", { type: "store.delete", key, ...more });
  }

  get(key: string): StoreVersion | null {
    return this.#expect("store.got", { type: "store.get", key }).entry;
  }

  list(prefix = "", after: string | null = null, limit = 1_000) {
    const { entries, next } = this.#expect("store.listed", { type: "store.list", prefix, after, limit });
    return { keys: entries.map(({ key }) => key), next };
  }

  history(key: string, before: number | null = null, limit = 1_000) {
    const { versions, rest } = this.#expect("store.remembered", { type: "store.history", key, before, limit });
    return { versions, rest };
  }

  watch(lease: string, prefix: string, id = 1): StoreAnswer | string {
    return this.ask(lease, { type: "store.watch", id, prefix });
  }

  /** What changed since a revision, or the code of the refusal. */
  since(after: number, prefix = ""): StoreChanges | string {
    return this.ask("reader", { type: "store.changes", prefix, after }) as StoreChanges | string;
  }

  /** Another host goes on with what is in the log. */
  takeOver(): void {
    this.told(STORE_HOST);
    this.watches = new StoreWatches();
    const answer = this.ask(STORE_HOST, { type: "store.watches" });
    if (typeof answer === "string" || answer.type !== "store.watches") throw new Error("no watches");
    this.#push(this.watches.begin(answer.watches));
  }

  get health() {
    return this.#expect("store.health", { type: "store.health" });
  }

  /** Notices to the host go to the watches, and what comes out to the clients. */
  override told(lease: string): readonly StoreNotice[] {
    const notices = super.told(lease);
    if (lease !== STORE_HOST) return notices;
    for (const notice of notices) this.#push(this.watches.take(notice));
    return notices;
  }

  #push(pushes: readonly Notice<StorePush>[]): void {
    for (const { lease, content } of pushes) this.heard.set(lease, [...(this.heard.get(lease) ?? []), content]);
  }

  /** What a client was told since it was asked last. */
  hear(lease: string): readonly StorePush[] {
    this.told(STORE_HOST);
    const heard = this.heard.get(lease) ?? [];
    this.heard.delete(lease);
    return heard;
  }

  #expect<Type extends StoreAnswer["type"]>(type: Type, request: StoreRequest): AnswerTo<Type> {
    const answer = this.ask("reader", request);
    if (typeof answer === "string" || answer.type !== type)
      throw new Error(`${request.type} got ${JSON.stringify(answer)}`);
    return answer as AnswerTo<Type>;
  }
}
