/**
 * The state of a log as far as it was read. Records only set and delete values: whoever reads them decides nothing.
 *
 * What is left of a long log begins with a snapshot, whose parts lie among other records, because its holder went on
 * deciding. What those changed is set again once the snapshot is complete, in their order.
 */
import type { Change } from "../../machines/state/log-machine.js";
import { LogTables } from "../../machines/log/log-tables.js";
import { decodePayload } from "../tree/protocol/payloads/payload.js";
import { forEachChange, type Run } from "./change-runs.js";
import type { Content, SnapshotPart } from "./record-codec.js";

interface Late {
  readonly index: number;
  readonly decisions: readonly Uint8Array[];
}

/** Snapshots hold what was set before any record that is left. */
const BEFORE_ALL = 0;

/** After a piece of a decision: it goes on in the next record. */
export const CONTINUED: Uint8Array = new Uint8Array(0);

export class Replica {
  readonly tables = new LogTables();
  /** What was decided since the snapshot began which is being read; null when none is. */
  #late: Late[] | null = null;
  /** Of a decision whose last record has not come. */
  #pieces: Uint8Array[] = [];

  /** Whether this is the state that the log had once, and not a part of it. */
  get isWhole(): boolean {
    return this.#late === null;
  }

  clear(): void {
    this.tables.clear();
    this.#late = null;
    this.dropPieces();
  }

  /** Their holder will not write the rest. */
  dropPieces(): void {
    this.#pieces = [];
  }

  /** What follows begins with a snapshot. */
  expectSnapshot(): void {
    this.#late = [];
  }

  /** Carries out what the record of this index says. */
  apply({ decisions: own, snapshot }: Content, index: number): void {
    if (own.at(-1)?.length === CONTINUED.length) return void this.#pieces.push(...own.slice(0, -1));
    const decisions = this.#pieces.length === 0 ? own : [...this.#pieces.splice(0), ...own];
    if (this.#late === null) return this.#decided(decisions, index);
    if (decisions.length > 0) this.#late.push({ index, decisions });
    if (snapshot !== null) this.#load(snapshot, this.#late);
  }

  #load({ step, values }: SnapshotPart, late: readonly Late[]): void {
    this.#decided([values], BEFORE_ALL);
    if (step !== "last") return;
    this.#late = null;
    for (const { decisions, index } of late) this.#decided(decisions, index);
  }

  #decided(decisions: readonly Uint8Array[], index: number): void {
    const apply = (change: Change): void => this.tables.apply(change, index);
    for (const decision of decisions) {
      for (const run of decodePayload(decision, "record") as readonly Run[]) forEachChange(run, apply);
    }
  }
}
