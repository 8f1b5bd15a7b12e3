/** Durable actors on any log: in memory, in a folder, in a Raft group or in JetStream. */
import { deadlineOf } from "../../../base/async/deadline.js";
import { WrongStateError } from "../../../base/errors.js";
import type { Log } from "../../../log/log.js";
import { processOfLog } from "../../../log/memory-log.js";
import { delay, known, record, withMethods } from "../../../base/option-checks.js";
import { assertToken } from "../../../tree/protocol/path.js";
import { randomId } from "../../../base/time/clock.js";
import { realClock } from "../../../base/time/real-clock.js";
import { shardCount } from "../names.js";
import type { ActorState, InitialContextStore, KindStore, OpenKindOptions } from "../state.js";
import { tableKind } from "../tables/table-kind.js";
import { isRecorded, recordContext, recordKind } from "./catalog.js";
import { type Candidacy, LogShards } from "./log-shards.js";
import { type ActorLogOptions, catalogLog, DEFAULT_PREFIX, DEFAULT_SHARDS } from "./names.js";

export interface LogActorsOptions extends ActorLogOptions {
  /** How long a query may take to read one shard, in milliseconds. @default 60_000 */
  readonly readTimeoutMs?: number;
}

/** What a record needs beside one actor: its own header, the actor's id, and the fixed fields. */
const RECORD_RESERVE_BYTES = 4_096;

/**
 * Stores durable actors in a log, with no database. The owner of a shard keeps all of the shard's actors in memory, the
 * sleeping ones as bytes. The same log object may also be given to `hosting`.
 *
 * It uses the log `actors.kinds`, and one log for each shard, such as `actors.order.0`. If you change `prefix`, pass it
 * to a backup as `--log`. A record holds about 1 MB with the defaults of NATS, and a snapshot may fill a third of it.
 *
 * Every Raft member stores every shard, so more members add no capacity. On JetStream each shard is a stream with its
 * own `replicas` and `streamBytesMax`, so the account must allow their sum.
 *
 * @param log from `memoryLog`, `raftLog` or `jetStreamLog`; it stays the caller's
 * @throws InvalidOptionError, InvalidPathError
 * @example
 * ```ts
 * const state = logActors(raftLog({ dir: "data" }));
 * ```
 */
export function logActors(log: Log, options: LogActorsOptions = {}): ActorState {
  withMethods("log", log, ["open"]);
  known("options", record("options", options), ["shards", "prefix", "readTimeoutMs"]);
  const { shards = DEFAULT_SHARDS, prefix = DEFAULT_PREFIX, readTimeoutMs = 60_000 } = options;
  assertToken("prefix", prefix);
  return new LogActors(log, {
    prefix,
    shards: shardCount(shards),
    readTimeoutMs: delay("readTimeoutMs", readTimeoutMs),
  });
}

class LogActors implements ActorState {
  readonly engine = "log";
  readonly #log: Log;
  readonly #options: Required<LogActorsOptions>;
  readonly #candidacies = new Map<string, Candidacy>();
  readonly #closed = new AbortController();

  constructor(log: Log, options: Required<LogActorsOptions>) {
    this.#log = log;
    this.#options = options;
  }

  async open(kind: string, options: OpenKindOptions = {}): Promise<KindStore> {
    assertToken("kind", kind);
    const { shards: wanted = this.#options.shards, clock = realClock, random = Math.random, ...wait } = options;
    const { prefix, readTimeoutMs } = this.#options;
    const [log, closed] = [this.#log, this.#closed.signal];
    const proposed = { shards: shardCount(wanted), identity: randomId(random, 20) };
    using deadline = deadlineOf(wait, { clock, signal: closed, what: `the read of the log ${catalogLog(prefix)}` });
    const catalog = { log, clock, random, prefix };
    const { shards, identity, context } = await recordKind(kind, proposed, { ...catalog, deadline });
    const initialContext: InitialContextStore = {
      isKindNew: identity === proposed.identity,
      read: () => Promise.resolve(context),
      write: async (changed, limits = {}) => {
        using writing = deadlineOf(limits, { clock, signal: closed, what: `a write to the log ${catalogLog(prefix)}` });
        await recordContext(kind, changed, { ...catalog, deadline: writing });
      },
    };
    const isVolatile = processOfLog(log) !== undefined;
    const valueBytesMax = log.recordBytesMax - RECORD_RESERVE_BYTES;
    const candidacies = this.#candidacies;
    return tableKind(
      { kind, shards, identity, isVolatile, isCentral: false, valueBytesMax, initialContext },
      new LogShards({ log, prefix, kind, shards, readTimeoutMs, clock, random, candidacies, closed }),
    );
  }

  async has(kind: string, { clock = realClock, ...wait }: OpenKindOptions = {}): Promise<boolean> {
    const { prefix } = this.#options;
    const what = `the read of the log ${catalogLog(prefix)}`;
    using deadline = deadlineOf(wait, { clock, signal: this.#closed.signal, what });
    return await isRecorded(this.#log, prefix, kind, deadline);
  }

  async close(): Promise<void> {
    this.#closed.abort(new WrongStateError("the actors' state is closed; close it after the nodes that use it"));
    await Promise.all(Array.from(this.#candidacies.values(), ({ election }) => election.close()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
