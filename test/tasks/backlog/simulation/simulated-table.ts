/** The backlog's tables in memory. A statement takes time, may arrive very late, and may fail before or after it has run. */
import {
  type EndedCount,
  type EndedPage,
  type EndedRead,
  INBOX,
  type LaneRead,
  type ListedRecord,
  type ListRead,
  type NewRow,
  type PageRead,
  type StoredRow,
} from "../../../../machines/tasks/backlog/contract.js";
import type { Page } from "../../../../machines/tasks/requests.js";
import { serialLimitOf } from "../../../../machines/tasks/sequences.js";
import { sleep } from "../../../../src/base/async/sleep.js";
import type { Random } from "../../../../src/index.js";
import type {
  BacklogTable,
  FindScope,
  Found,
  NumberedRecord,
  Position,
  Purge,
  Purged,
  TableChange,
  TableStatus,
} from "../../../../src/tasks/backlog/table.js";
import type { Clock } from "../../../../src/base/time/clock.js";
import { countEnded, findEnded, readEnded, readList } from "./simulated-reads.js";

/** The database's clock is wrong by this much. */
const CLOCK_OFFSET_MS = -90_000;

export class SimulatedTable implements BacklogTable {
  isCalm = false;
  rows: NewRow[] = [];
  /** The committed rows, by number. */
  inbox: StoredRow[] = [];
  readonly records = new Map<string, NumberedRecord>();
  readonly #clock: Clock;
  readonly #random: Random;
  #flushed = 0;
  #recorded = 0;
  #inboxNumber = 0;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Numbers a row now, and returns the function that commits it. */
  insert({ id, task }: Pick<StoredRow, "id" | "task">): () => void {
    const row = { lane: INBOX, number: ++this.#inboxNumber, id, task, insertedMs: this.#nowMs() };
    return () => void (this.inbox = [...this.inbox, row].toSorted(byNumber));
  }

  nextPoll(signal: AbortSignal): Promise<void> {
    return sleep(this.#clock, 250, signal);
  }

  position(): Promise<Position> {
    return this.#run(() => ({ flushed: this.#flushed, recorded: this.#recorded, generation: "" }));
  }

  write(from: Position, change: TableChange): Promise<boolean> {
    const { flushed, rows, receipts } = change;
    const stays = (row: StoredRow): boolean =>
      !receipts.some(([lane, number]) => lane === row.lane && number === row.number);
    return this.#run(() => {
      if (!this.#isAt(from)) return false;
      if (rows.some(({ number }) => this.rows.some((row) => row.number === number))) throw new Error("duplicate key");
      this.#flushed = flushed;
      this.rows = [...this.rows.filter(stays), ...rows].toSorted(byNumber);
      this.inbox = this.inbox.filter(stays);
      this.#recorded += 1;
      this.#writeRecords(change);
      return true;
    });
  }

  #isAt({ flushed, recorded }: Position): boolean {
    return flushed === this.#flushed && recorded === this.#recorded;
  }

  #writeRecords({ records, absent, deleted }: TableChange): void {
    for (const id of absent) if (this.records.get(id)?.record.end === null) this.records.delete(id);
    for (const id of deleted) this.records.delete(id);
    for (const { record, number } of records)
      this.records.set(record.id, { record, number: this.records.get(record.id)?.number ?? number });
  }

  purge(at: Position, { states, fromMs, untilMs, countMax, inMemory, limit }: Purge): Promise<Purged | null> {
    return this.#run(() => {
      if (!this.#isAt(at)) return null;
      const all = [...this.records.values()].map(({ record }) => record).filter(({ state }) => states.includes(state));
      const evicted = all
        .filter(({ id, endedMs }) => !inMemory.includes(id) && Number(endedMs) >= fromMs)
        .toSorted((one, other) => Number(one.endedMs) - Number(other.endedMs));
      const excess = all.length - countMax;
      const gone = evicted.filter(({ endedMs }, place) => Number(endedMs) <= untilMs || place < excess).slice(0, limit);
      for (const { id } of gone) this.records.delete(id);
      return { count: gone.length, oldestMs: evicted[gone.length]?.endedMs ?? null, isOverCount: excess > gone.length };
    });
  }

  unfinishedIds(): Promise<readonly string[]> {
    return this.#run(() => [...this.records].flatMap(([id, { record }]) => (record.end === null ? id : [])));
  }

  moveToInbox(at: Position): Promise<number> {
    return this.#run(() => {
      const moved = this.#isAt(at) ? this.rows.splice(0, 3) : [];
      for (const row of moved) this.insert(row)();
      return moved.length;
    });
  }

  status(): Promise<TableStatus> {
    return this.#run(() => {
      const times = this.rows.flatMap(({ wakeMs }) => wakeMs ?? []);
      return { hasInbox: this.inbox.length > 0, wakeMs: times.length === 0 ? null : Math.min(...times) };
    });
  }

  find(ids: readonly string[], keys: readonly string[], scope: FindScope = "all"): Promise<readonly Found[]> {
    const isWanted = ({ id, task }: StoredRow): boolean =>
      ids.includes(id) || keys.includes(task?.[1]?.idempotencyKey ?? "");
    return this.#run(() => [
      ...this.rows.filter(isWanted),
      ...(scope === "all" ? firstOfEach(this.inbox.filter(isWanted), ids, keys) : []),
      ...findEnded(this.records, ids, keys),
    ]);
  }

  countEnded(): Promise<readonly EndedCount[]> {
    return this.#run(() => countEnded(this.records));
  }

  readLanes(reads: readonly LaneRead[]): Promise<readonly StoredRow[]> {
    return this.#read(() =>
      reads.flatMap(({ lane, after, limit }) =>
        this.rows.filter((row) => row.lane === lane && row.number > after).slice(0, limit),
      ),
    );
  }

  readPage({ lanes, after, limit, untilMs }: PageRead): Promise<readonly StoredRow[]> {
    return this.#read(() =>
      this.rows
        .filter(
          ({ lane, number, task }) => lanes.includes(lane) && number > (after?.get(lane) ?? -1) && task[4] <= untilMs,
        )
        .slice(0, limit),
    );
  }

  readList(read: ListRead): Promise<Page<StoredRow | ListedRecord>> {
    return this.#run(() => readList(this.records, this.rows, read));
  }

  readEnded(read: EndedRead): Promise<EndedPage> {
    return this.#run(() => readEnded(this.records, read));
  }

  readWoken(nowMs: number, limit: number): Promise<readonly StoredRow[]> {
    return this.#read(() =>
      this.rows
        .filter(({ wakeMs }) => wakeMs !== null && wakeMs <= nowMs)
        .toSorted((one, other) => Number(one.wakeMs) - Number(other.wakeMs))
        .slice(0, limit),
    );
  }

  now(): Promise<number> {
    return this.#run(() => this.#nowMs());
  }

  readInbox(limit: number): Promise<readonly StoredRow[]> {
    return this.#read(() => this.inbox.slice(0, limit));
  }

  lastInInbox(rows: Parameters<BacklogTable["lastInInbox"]>[0]): Promise<number | null> {
    const counts = ({ task }: StoredRow): boolean => rows === "any" || serialLimitOf(task?.[1] ?? null) !== undefined;
    return this.#run(() => this.inbox.findLast(counts)?.number ?? null);
  }

  #nowMs(): number {
    return this.#clock.wallNow() + CLOCK_OFFSET_MS;
  }

  /** Sometimes returns only the first row, as if it were large. */
  #read(select: () => readonly StoredRow[]): Promise<readonly StoredRow[]> {
    return this.#run(() => select().slice(0, this.#random() < 0.2 ? 1 : Infinity));
  }

  async #run<Result>(statement: () => Result): Promise<Result> {
    await this.#travel();
    const result = statement();
    await this.#travel();
    return result;
  }

  async #travel(): Promise<void> {
    const chance = this.isCalm ? 1 : this.#random();
    await sleep(this.#clock, this.#random() * (chance < 0.03 ? 600 : 4));
    if (chance > 0.03 && chance < 0.04) throw new Error("the connection was lost");
  }
}

function byNumber(one: StoredRow, other: StoredRow): number {
  return one.number - other.number;
}

/** PostgreSQL finds only the first of the inbox's rows with one id or key. */
function firstOfEach(rows: readonly StoredRow[], ids: readonly string[], keys: readonly string[]): StoredRow[] {
  const sorted = rows.toSorted((one, other) => one.number - other.number);
  const firsts = new Set([
    ...ids.map((id) => sorted.find((row) => row.id === id)),
    ...keys.map((key) => sorted.find(({ task }) => task?.[1]?.idempotencyKey === key)),
  ]);
  return sorted.filter((row) => firsts.has(row));
}
