/** What a log says, read as it is written: what nobody who takes part in it can know. */
import type { Tables } from "../../../machines/state/log-machine.js";
import type { LogTables } from "../../../machines/log/log-tables.js";
import { BEGINNING, follow, type Place, placeBefore, weigh } from "../../../machines/log/record.js";
import { type Content, decodeRecord } from "../../../src/log/record-codec.js";
import { Replica } from "../../../src/log/replica.js";
import type { ServerWatch } from "./simulated-server.js";

export interface TruthPort {
  breaks(what: string): void;
  /** Who has decided something that counts, and on which state; called before that is changed. */
  deciding?(by: string, tables: Tables): (() => void) | undefined;
}

export class Truth implements ServerWatch {
  place: Place = BEGINNING;
  readonly replica = new Replica();
  readonly #port: TruthPort;
  #records: Uint8Array[] = [];
  /** Whether somebody held the log after each record. */
  #isHeld: boolean[] = [];
  /** The latest that was ever given out, also by records that are lost. */
  #token = 0;
  /** The latest term, if it began with a token that had already been issued. */
  #staleTerm = 0;
  snapshots = 0;
  terms = 0;

  constructor(port: TruthPort) {
    this.#port = port;
  }

  added(bytes: Uint8Array): void {
    this.#records.push(bytes);
    this.#follow(bytes, true);
    this.#isHeld.push(this.place.holder !== "");
  }

  isHeldAt(sequence: number): boolean {
    return this.#isHeld[sequence - 1] === true;
  }

  cut(left: number): void {
    const records = this.#records.slice(0, left);
    this.#records = records;
    this.#isHeld.length = left;
    this.place = BEGINNING;
    this.replica.clear();
    for (const record of records) this.#follow(record, false);
  }

  /** What is left of the log gives its state, to whoever reads it from there. */
  checkFrom(first: number): void {
    const { replica, place } = readFrom(this.#records.slice(first - 1));
    const isSame = textOf(replica.tables) === textOf(this.replica.tables) && place.index === this.place.index;
    if (replica.isWhole && !isSame) this.#port.breaks(`what is left of the log from ${first} on gives another state`);
  }

  /** A delayed copy of an old claim can count once the log has lost records. That does no harm until its term is used. */
  #checkTerm(kind: "lead" | "write" | "resign"): void {
    const { term, token } = this.place;
    if (kind === "lead") this.#staleTerm = token > this.#token ? 0 : term;
    else if (term === this.#staleTerm) this.#port.breaks(`tokens went back from ${this.#token} in term ${term}`);
    this.#token = Math.max(this.#token, token);
  }

  #follow(bytes: Uint8Array, isNew: boolean): void {
    const { record, content } = read(bytes);
    if (record.kind === "ask" || weigh(this.place, record) !== "counts") return;
    const before = this.place;
    this.place = follow(before, record);
    if (record.kind === "lead" && isNew) this.terms++;
    if (this.place.token < before.token) this.#port.breaks(`tokens went back from ${before.token}`);
    if (isNew) this.#checkTerm(record.kind);
    if (content === null) return;
    if (content.snapshot?.step === "last" && isNew) this.snapshots++;
    for (const decision of content.decisions) {
      const decided = isNew ? this.#port.deciding?.(record.by, this.replica.tables) : undefined;
      this.replica.apply({ decisions: [decision], snapshot: null }, this.place.index);
      decided?.();
    }
  }
}

function read(bytes: Uint8Array) {
  const decoded = decodeRecord(bytes);
  if (decoded === null || "format" in decoded) throw new Error("what was written cannot be read");
  return decoded;
}

function readFrom(records: readonly Uint8Array[]) {
  const replica = new Replica();
  let place = BEGINNING;
  for (const [index, bytes] of records.entries()) {
    const { record, content } = read(bytes);
    if (index === 0 && record.kind === "write" && content?.snapshot?.step === "first") {
      place = placeBefore(record);
      replica.expectSnapshot();
    }
    if (record.kind === "ask" || weigh(place, record) !== "counts") continue;
    place = follow(place, record);
    replica.apply(content ?? NOTHING, place.index);
  }
  return { replica, place };
}

const NOTHING: Content = { decisions: [], snapshot: null };

/** All values in their order, which decisions may depend on. */
function textOf(tables: LogTables): string {
  const byTable = new Map<string, unknown[]>();
  for (const { table, key, value } of tables.before(Infinity)) {
    if (!byTable.has(table)) byTable.set(table, []);
    byTable.get(table)?.push(key, value);
  }
  return JSON.stringify([...byTable].toSorted(([one], [other]) => (one < other ? -1 : 1)));
}
