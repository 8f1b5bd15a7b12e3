/** Tracks the server processes behind the open connections of a pool of `pg`. Any other pool appears to have none. */
import { propertyOf } from "../mishaps.js";
import type { SqlPool } from "./session.js";

type Listener = (client: unknown) => void;

interface Emitter {
  on(event: string, listener: Listener): unknown;
  off(event: string, listener: Listener): unknown;
}

export class PoolBackends {
  readonly #pool: Emitter | null;
  readonly #pids = new Set<number>();
  readonly #closed: () => void;

  /** `closed` is called after the pool has closed or lost a connection. */
  constructor(pool: SqlPool, closed: () => void) {
    const isEmitter = ["on", "off"].every((method) => typeof propertyOf(pool, method) === "function");
    this.#pool = isEmitter ? (pool as unknown as Emitter) : null;
    this.#closed = closed;
    this.#pool?.on("acquire", this.#add);
    this.#pool?.on("remove", this.#remove);
  }

  /** The process ids that the server gave at each connect. A pooler gives made-up ones. */
  get pids(): ReadonlySet<number> {
    return this.#pids;
  }

  close(): void {
    this.#pool?.off("acquire", this.#add);
    this.#pool?.off("remove", this.#remove);
  }

  readonly #add: Listener = (client) => {
    const pid = propertyOf(client, "processID");
    if (typeof pid === "number") this.#pids.add(pid);
  };

  readonly #remove: Listener = (client) => {
    if (this.#pids.delete(propertyOf(client, "processID") as number)) this.#closed();
  };
}
