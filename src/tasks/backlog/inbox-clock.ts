/**
 * Converts the times at which rows were written to the inbox from the database's clock to the root's.
 *
 * A reading of the database's clock bounds the offset between the two by its round trip. The estimate is an upper
 * bound, so that no task seems older than it is, and changes only when a reading contradicts it. So a slow statement or
 * a pause of this process shifts no task.
 */
import type { StoredRow } from "../../../machines/tasks/backlog/contract.js";
import type { Clock } from "../../base/time/clock.js";
import type { BacklogTable } from "./table.js";

const VALID_MS = 1_000;
/** A new estimate from a slower round trip is checked at once. */
const SLOW_MS = 25;
const READINGS_MAX = 4;

export class InboxClock {
  readonly #clock: Clock;
  readonly #table: BacklogTable;
  /** From the database's clock to the monotonic one. */
  #offsetMs = -Infinity;
  #validUntilMs = -Infinity;

  constructor(clock: Clock, table: BacklogTable) {
    this.#clock = clock;
    this.#table = table;
  }

  async convert(rows: readonly StoredRow[]): Promise<readonly StoredRow[]> {
    const clock = this.#clock;
    if (clock.now() >= this.#validUntilMs) await this.#measure();
    const shiftMs = this.#offsetMs + clock.wallNow() - clock.now();
    return rows.map((row) =>
      row.insertedMs === undefined ? row : { ...row, insertedMs: Math.ceil(row.insertedMs + shiftMs) },
    );
  }

  async #measure(): Promise<void> {
    let isInDoubt = false;
    for (let readings = 0; readings < READINGS_MAX; readings += 1) {
      const sentMs = this.#clock.now();
      const databaseMs = await this.#table.now();
      const answeredMs = this.#clock.now();
      if (this.#offsetMs < sentMs - databaseMs || this.#offsetMs > answeredMs - databaseMs) {
        this.#offsetMs = answeredMs - databaseMs;
        isInDoubt = true;
      }
      if (!isInDoubt || answeredMs - sentMs <= SLOW_MS) break;
    }
    this.#validUntilMs = this.#clock.now() + VALID_MS;
  }
}
