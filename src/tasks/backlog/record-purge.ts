/**
 * Deletes the records of evicted tasks whose retention is over. Memory applies the retention to its own tasks.
 *
 * Each purge tells when the oldest remaining task ended, and each eviction may lower that time. So nothing polls, and a
 * purge does not scan what earlier ones have deleted, which a long snapshot would keep in the index.
 */
import type { Retention } from "../../../machines/tasks/backlog/contract.js";
import type { TaskState } from "../../../machines/tasks/task.js";
import type { Clock } from "../../base/time/clock.js";
import type { CachedTask, RecordCache } from "./record-cache.js";
import type { BacklogTable, Position } from "./table.js";

export interface PurgePort {
  readonly clock: Clock;
  readonly table: BacklogTable;
  readonly cache: RecordCache;
  /** The states that share one retention. */
  readonly states: readonly TaskState[];
  retention(): Retention;
}

const ROWS_MAX = 1_000;
/** After a purge that has caught up, so that the next one has a batch to delete. */
const PAUSE_MS = 1_000;

export class RecordPurge {
  readonly #port: PurgePort;
  /** No evicted task has ended earlier. Zero while that is unknown, and infinite if there is none. */
  #oldestMs = 0;
  /** The bound that the number of records is known to keep. */
  #keptCountMax = Infinity;
  #pausedUntilMs = 0;

  constructor(port: PurgePort) {
    this.#port = port;
  }

  /** Zero or less if `run` has work. */
  get dueInMs(): number {
    if (this.#oldestMs === Infinity) return Infinity;
    const { clock } = this.#port;
    const { keepMs, countMax } = this.#port.retention();
    const isDue = this.#oldestMs === 0 || (countMax < Number.MAX_SAFE_INTEGER && countMax < this.#keptCountMax);
    const expiresInMs = isDue ? 0 : this.#oldestMs + keepMs - clock.wallNow();
    return Math.max(expiresInMs, this.#pausedUntilMs - clock.now());
  }

  /** Call it when the table may have any records. */
  reset(): void {
    this.#oldestMs = 0;
  }

  /** Call it after a write of records, with the tasks that were then evicted. */
  grown(evicted: readonly CachedTask[]): void {
    this.#keptCountMax = Infinity;
    for (const { state, endedMs } of evicted)
      if (this.#port.states.includes(state)) this.#oldestMs = Math.min(this.#oldestMs, Math.floor(endedMs));
  }

  /** Deletes one batch. Returns false if the table is no longer at `at`. */
  async run(at: Position): Promise<boolean> {
    const { clock, table, cache, states } = this.#port;
    const { keepMs, countMax } = this.#port.retention();
    const nowMs = Math.floor(clock.wallNow());
    const inMemory = cache.tasks().flatMap(({ id, state }) => (states.includes(state) ? id : []));
    const untilMs = Math.floor(nowMs - keepMs);
    const purge = { states, fromMs: this.#oldestMs, untilMs, nowMs, countMax, inMemory, limit: ROWS_MAX };
    this.#pausedUntilMs = clock.now() + PAUSE_MS;
    const purged = await table.purge(at, purge);
    if (purged === null) return false;
    this.#oldestMs = purged.oldestMs ?? Infinity;
    this.#keptCountMax = purged.isOverCount ? Infinity : countMax;
    if (purged.count === ROWS_MAX) this.#pausedUntilMs = 0;
    return true;
  }
}
