/**
 * Brings the backlog's table up to date with the log: inserts the outbox, and deletes the rows that have receipts.
 *
 * BKW1. It writes only what the log has confirmed. A former root's decisions are stored, but do not count.
 * BKW2. Each write moves the table's position, and does nothing from another one. So a row is inserted once, however
 *       late a former root's statement arrives.
 * BKW3. The position is read before the log confirms, so a table that does not fit the log is not a successor's work.
 */
import type { Pending } from "../../../machines/tasks/backlog/contract.js";
import type { MachineCalls } from "./machine-calls.js";
import { RecordTracker } from "./record-tracker.js";
import type { BacklogTable, Position } from "./table.js";

export interface TableWriterPort {
  readonly log: string;
  readonly term: number;
  readonly table: BacklogTable;
  readonly machine: MachineCalls;
  /** The table did not fit the log, and this many rows were moved to the inbox. */
  rebuilt(rows: number): void;
  /** A row was inserted that has to be read again at this time. */
  willWake(wakeMs: number): void;
}

export class TableWriter {
  readonly tracker = new RecordTracker();
  readonly #port: TableWriterPort;
  /** Null while it is unknown. */
  #position: Position | null = null;

  constructor(port: TableWriterPort) {
    this.#port = port;
  }

  /** Afterwards the table has all that was decided before the call. Calls must not overlap. */
  async flush(): Promise<void> {
    const { log, table, machine } = this.#port;
    if (this.#position !== null && !machine.peek({ type: "backlog.isPending" })) return;
    do {
      const known = this.#position;
      this.#position = null;
      const position = known ?? (await table.position(log)); // BKW3
      const pending = await machine.decide({ type: "backlog.pending" }); // BKW1
      if (fits(position, pending)) this.#position = await this.#write(position, pending);
      else await this.#rebuild(position, pending);
    } while (this.#position === null);
  }

  /** As `flush`. Afterwards the table also has the record of each ended task in memory, or of each task there. */
  drain(_scope: "ended" | "all"): Promise<void> {
    return this.flush();
  }

  /** Returns null if another root has written meanwhile. */
  async #write(from: Position, { rows: outbox, receipts }: Pending): Promise<Position | null> {
    const { table, machine } = this.#port;
    if (outbox.length + receipts.length === 0) return from;
    const taken = new Set(receipts.map((receipt) => receipt.join()));
    const rows = outbox.filter(({ lane, number }) => number > from.flushed && !taken.has(`${lane},${number}`));
    const flushed = outbox.reduce((last, { number }) => Math.max(last, number), from.flushed);
    if (!(await table.write(from, { flushed, rows, receipts }))) return null; // BKW2
    for (const { wakeMs } of rows) if (wakeMs !== null) this.#port.willWake(wakeMs);
    // If this decision does not count, the next flush finds the table ahead and repeats it.
    machine.decide({ type: "backlog.written", flushed, receipts }).catch(() => {});
    return { ...from, flushed };
  }

  /** The log or the table was restored or lost without the other. The rows are created again, from the inbox. */
  async #rebuild(from: Position, { receipts }: Pending): Promise<void> {
    const { term, table, machine } = this.#port;
    const moving = { ...from, flushed: -term };
    if (!(await table.write(from, { flushed: moving.flushed, rows: [], receipts }))) return;
    let total = 0;
    for (let count = 1; count > 0; total += count) count = await table.moveToInbox(moving);
    const flushed = await machine.decide({ type: "backlog.reset" });
    if (await table.write(moving, { flushed, rows: [], receipts: [] })) this.#port.rebuilt(total);
  }
}

/** The table is ahead of the log if a root has ended between its write and the decision that records the write. */
function fits({ flushed }: Position, pending: Pending): boolean {
  return (
    flushed === pending.flushed ||
    pending.rows.some(({ number }) => number === flushed) ||
    pending.receipts.some(([, number]) => number === flushed)
  );
}
