/**
 * Finds the hand-offs that their service does not have, and has their actors start them again. That happens when the
 * actors and the service were restored from backups of different ages, or when the service has lost its latest commits.
 *
 * HRC1. A hand-off counts as lost only if it is still missing after all committed starts were delivered.
 */
import { exponentialDelayMs } from "../../../../machines/state/exponential-delay.js";
import { sleep } from "../../../base/async/sleep.js";
import { shortened, textOf, toError } from "../../../base/mishaps.js";
import type { HandoffType } from "../../kind/handoff-logic.js";
import type { StoredActor } from "../../state/state.js";
import type { ShardContext } from "../context.js";
import type { HandoffRef, WaitingScan } from "./handoff-port.js";
import { fromRow } from "../steps/record.js";

/** The service of one type of hand-off. */
export interface RecoveryPort {
  /** Returns those of the hand-offs that the service does not hold. */
  missing(ids: readonly string[]): Promise<readonly string[]>;
  /** Resolves when the starts of all steps so far have been delivered. */
  started(): Promise<void>;
  /** Resolves after the commit, with whether the actor has started the hand-off again. */
  restart(handoff: HandoffRef): Promise<boolean>;
}

const RETRY_DELAY_MAX_MS = 300_000;

export class HandoffRecovery {
  readonly #context: ShardContext;
  readonly #serviceOf: (type: HandoffType) => RecoveryPort;
  /** The hand-offs that are being recovered. Two starts of one could enclose its release. */
  readonly #suspects = new Set<string>();
  #hasReported = false;

  constructor(context: ShardContext, serviceOf: (type: HandoffType) => RecoveryPort) {
    this.#context = context;
    this.#serviceOf = serviceOf;
  }

  /** Checks all open hand-offs of the shard. */
  checkAll(scan: WaitingScan): Promise<void> {
    return this.#insist(() => scan((rows) => this.#checkRows(rows), this.#context.signal));
  }

  check(type: HandoffType, handoff: HandoffRef): Promise<void> {
    return this.#insist(() => this.#check(type, [handoff]));
  }

  async #checkRows(rows: readonly StoredActor[]): Promise<void> {
    const all = rows.flatMap((row) => fromRow(row).handoffs.map(({ type, id }) => ({ type, id, actor: row.id })));
    for (const type of new Set(all.map((each) => each.type))) {
      const handoffs = all.filter((each) => each.type === type);
      await this.#check(type, handoffs);
    }
  }

  /** It does not wait for the recovery, because a full queue may hold the starts up for long. */
  async #check(type: HandoffType, handoffs: readonly HandoffRef[]): Promise<void> {
    const suspects = (await this.#missingOf(type, handoffs)).filter(({ id }) => !this.#suspects.has(id));
    if (suspects.length === 0) return;
    for (const { id } of suspects) this.#suspects.add(id);
    void this.#insist(async () => {
      await this.#recover(type, suspects);
      for (const { id } of suspects) this.#suspects.delete(id);
    });
  }

  async #recover(type: HandoffType, suspects: readonly HandoffRef[]): Promise<void> {
    await this.#serviceOf(type).started(); // HRC1
    const lost = await this.#missingOf(type, suspects);
    const restarted = await Promise.all(lost.map((handoff) => this.#serviceOf(type).restart(handoff)));
    if (restarted.includes(true)) this.#report(type);
  }

  async #missingOf(type: HandoffType, handoffs: readonly HandoffRef[]): Promise<readonly HandoffRef[]> {
    const ids = handoffs.map(({ id }) => id);
    const missing = new Set(await this.#serviceOf(type).missing(ids));
    return handoffs.filter(({ id }) => missing.has(id));
  }

  async #insist(attempt: () => Promise<void>): Promise<void> {
    const context = this.#context;
    for (let failures = 1; !context.hasEnded; failures++) {
      try {
        return await attempt();
      } catch (error) {
        if (failures === 5) this.#reportFailure(error);
        await sleep(context.clock, exponentialDelayMs(1_000, RETRY_DELAY_MAX_MS, failures), context.signal);
      }
    }
  }

  #reportFailure(error: unknown): void {
    const { kind, logger, hasEnded } = this.#context;
    const text = shortened(`the tasks and runs of ${kind.name} cannot be checked for losses: ${textOf(error)}`);
    if (!hasEnded) logger.warn({ event: "actor.resultsDelayed", kind: kind.name, err: toError(error) }, text);
  }

  #report(type: HandoffType): void {
    const { kind, store, logger, observer } = this.#context;
    if (this.#hasReported) return;
    this.#hasReported = true;
    const text = `actors of ${kind.name} wait for ${type}s that were lost or released, as after a restore; they are started again under their ids, unless their results are still stored`;
    logger.warn({ event: "actor.handoffsRestarted", kind: kind.name, shard: store.shard }, text);
    observer.incident?.(text);
  }
}
