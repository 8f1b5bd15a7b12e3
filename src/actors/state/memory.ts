/** Actors in the memory of this process. A claim takes a shard at once, as on PostgreSQL. */
import { LogTables } from "../../../machines/log/log-tables.js";
import type { Tables } from "../../../machines/state/log-machine.js";
import { TermOverError } from "../../base/errors.js";
import { known, record } from "../../base/option-checks.js";
import type { Decided } from "../../log/decisions.js";
import { assertToken } from "../../tree/protocol/path.js";
import { randomId } from "../../base/time/clock.js";
import { shardCount } from "./names.js";
import type { ActorState, ContextRecord, InitialContextStore, KindStore, OpenKindOptions } from "./state.js";
import { tableKind } from "./tables/table-kind.js";
import type { TableClaim } from "./tables/table-shard.js";

export interface MemoryActorsOptions {
  /** The number of shards of each kind. @default 1 */
  readonly shards?: number;
}

/** About what fits into a record of a log, so that actors that work in memory also work there. */
const VALUE_BYTES_MAX = 1_000_000;

/**
 * Keeps actors in memory, for tests. They are lost when the process ends. Hosts that are given the same object share its
 * actors.
 *
 * @throws InvalidOptionError
 */
export function memoryActors(given: MemoryActorsOptions = {}): ActorState {
  known("options", record("options", given), ["shards"]);
  const { shards = 1 } = given;
  shardCount(shards);
  const kinds = new Map<string, KindStore>();
  const claims = new Set<MemoryClaim>();
  const close = async (): Promise<void> => {
    for (const claim of claims) await claim.release();
  };
  return {
    engine: "memory",
    open: async (kind, options = {}) => {
      assertToken("kind", kind);
      const wanted = { ...options, shards: shardCount(options.shards ?? shards) };
      const store = kinds.get(kind) ?? newKind(kind, wanted, claims); // AST4
      kinds.set(kind, store);
      return store;
    },
    has: async (kind) => kinds.has(kind),
    close,
    [Symbol.asyncDispose]: close,
  };
}

function newKind(kind: string, options: OpenKindOptions & { shards: number }, claims: Set<MemoryClaim>): KindStore {
  const { shards } = options;
  const identity = randomId(options.random ?? Math.random, 20);
  const latest = new Map<number, MemoryClaim>();
  let recorded: ContextRecord | null = null;
  const initialContext: InitialContextStore = {
    isKindNew: false,
    read: async () => recorded,
    write: async (context) => void (recorded = context),
  };
  return tableKind(
    { kind, shards, identity, initialContext, isVolatile: true, isCentral: true, valueBytesMax: VALUE_BYTES_MAX },
    {
      claim: async (shard, { signal }) => {
        signal?.throwIfAborted();
        const claim = new MemoryClaim(`${kind}/${shard}`, latest.get(shard));
        latest.set(shard, claim);
        claims.add(claim);
        void claim.ended.then(() => claims.delete(claim));
        return claim;
      },
      read: async (shard, read) => {
        read(latest.get(shard)?.stored ?? new LogTables());
        return null;
      },
    },
  );
}

class MemoryClaim implements TableClaim {
  readonly token: number;
  readonly ended: Promise<void>;
  readonly stored: LogTables;
  readonly #name: string;
  #end: (() => void) | null = null;

  constructor(name: string, previous: MemoryClaim | undefined) {
    void previous?.release(); // AST2
    this.#name = name;
    this.token = (previous?.token ?? 0) + 1;
    this.stored = previous?.stored ?? new LogTables();
    this.ended = new Promise((resolve) => (this.#end = resolve));
  }

  tables(): Tables {
    if (this.#end === null) throw new TermOverError(this.#name, "notStarted");
    return this.stored;
  }

  async decide<Result>(decide: (tables: Tables) => Decided<Result>): Promise<Result> {
    const { changes = [], result } = decide(this.tables());
    for (const change of changes) this.stored.apply(change, 0);
    return result;
  }

  async release(): Promise<void> {
    this.#end?.();
    this.#end = null;
  }
}
