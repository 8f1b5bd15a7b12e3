/** Claims and reads the shards of one kind on a log. A shard's log is open only while this process owns or reads it. */
import type { Tables } from "../../../../machines/state/log-machine.js";
import { deadlineOf, type WaitOptions } from "../../../base/async/deadline.js";
import { replayLog } from "../../../log/backup/image.js";
import { electWithHints, type Election } from "../../../log/elect.js";
import { CHOSEN_BY_ROOT } from "../../../log/leader-hints.js";
import type { Log } from "../../../log/log.js";
import type { Clock, Random } from "../../../base/time/clock.js";
import type { ShardSource } from "../tables/table-kind.js";
import type { TableClaim } from "../tables/table-shard.js";
import { assertUsable } from "./format.js";
import { claimLog } from "./log-claim.js";
import { shardLog } from "./names.js";

/** A claim, or an attempt at one. */
export interface Candidacy {
  readonly election: Election;
  claim: TableClaim | null;
}

export interface LogShardsOptions {
  readonly log: Log;
  readonly prefix: string;
  readonly kind: string;
  readonly shards: number;
  readonly readTimeoutMs: number;
  readonly clock: Clock;
  readonly random: Random;
  /** By log name. All kinds and nodes of one state share them. */
  readonly candidacies: Map<string, Candidacy>;
  /** Aborts when the state is closed. */
  readonly closed: AbortSignal;
}

const whyNotClaimed = (): string => "its previous owner still runs, or the log cannot be reached";

export class LogShards implements ShardSource {
  readonly #options: LogShardsOptions;

  constructor(options: LogShardsOptions) {
    this.#options = options;
  }

  async claim(shard: number, options: WaitOptions): Promise<TableClaim> {
    const { log, clock, random, shards, candidacies, closed } = this.#options;
    const name = this.#nameOf(shard);
    using deadline = deadlineOf(options, {
      clock,
      signal: closed,
      what: `the claim of the log ${name}`,
      why: whyNotClaimed,
    });
    deadline.signal.throwIfAborted();
    void candidacies.get(name)?.election.close();
    const election = electWithHints(name, { log, clock, random }, CHOSEN_BY_ROOT);
    const candidacy: Candidacy = { election, claim: null };
    const forget = (): void => void (candidacies.get(name) === candidacy && candidacies.delete(name));
    candidacies.set(name, candidacy);
    try {
      candidacy.claim = await deadline.race(claimLog(name, candidacy.election, shards));
      void candidacy.claim.ended.then(forget);
      return candidacy.claim;
    } catch (error) {
      forget();
      void candidacy.election.close();
      throw error;
    }
  }

  async read(shard: number, read: (tables: Tables) => void): Promise<Tables | null> {
    const { log, clock, shards, candidacies, closed, readTimeoutMs: timeoutMs } = this.#options;
    const name = this.#nameOf(shard);
    using deadline = deadlineOf({ timeoutMs }, { clock, signal: closed, what: `the read of the log ${name}` });
    const claim = candidacies.get(name)?.claim ?? null;
    if (claim !== null) {
      await deadline.race(claim.decide((tables) => ({ result: read(tables) })));
      return null;
    }
    const { tables } = (await replayLog(log, name, { deadline })).replica;
    assertUsable(name, tables, shards);
    read(tables);
    return tables;
  }

  #nameOf(shard: number): string {
    return shardLog(this.#options.prefix, this.#options.kind, shard);
  }
}
