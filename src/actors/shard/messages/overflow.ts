/**
 * The parked messages of an actor that are stored beside its row: those for which the row has no room, and those that a
 * host cannot put there because the actor is too new for it. They move into the row a page at a time.
 *
 * OV1. While an actor has messages here, later messages are stored here too, so none overtakes another.
 * OV2. A message leaves in the commit that stores it in the row or as a dead letter.
 * OV3. Messages for an actor that was deleted never reach a later actor with its id.
 */
import { readStorage, type ShardContext } from "../context.js";
import { type CheckedMessage, checkMessage, peekMessage, sizeProblem, type Undeliverable } from "./messages.js";
import type { ActorRecord } from "../steps/record.js";
import type { Change, OverflowChange, OverflowPage, OverflowPosition } from "../steps/steps.js";

const EMPTY: OverflowPosition = { last: 0, taken: 0, orphaned: 0 };
const FIELDS = ["last", "taken", "orphaned"] as const;
const PAGE_MESSAGES_MAX = 256;

/** Sets the counters of the shard that store a position. */
export function storePosition(counters: Map<string, number>, id: string, position: OverflowPosition): void {
  for (const field of FIELDS) if (position[field] > 0) counters.set(`parked-${field}:${id}`, position[field]);
}

/** By actor id, the overflows that the shard's counters record. */
export function storedOverflows(context: ShardContext): Map<string, Overflow> {
  const { counters } = context.store;
  const overflows = new Map<string, Overflow>();
  const prefix = "parked-last:";
  for (const [name, last] of counters) {
    if (!name.startsWith(prefix)) continue;
    const id = name.slice(prefix.length);
    const read = (field: keyof OverflowPosition): number => counters.get(`parked-${field}:${id}`) ?? 0;
    overflows.set(id, new Overflow(context, id, { last, taken: read("taken"), orphaned: read("orphaned") }));
  }
  return overflows;
}

export class Overflow {
  readonly #context: ShardContext;
  readonly #id: string;
  #committed: OverflowPosition;
  /** After the actor's last step. */
  #head: OverflowPosition;
  /** The latest read, until its page is given to `take`. A rollback gives `take` earlier pages again. */
  #reading: OverflowPage | "pending" | null = null;

  constructor(context: ShardContext, id: string, position: OverflowPosition = EMPTY) {
    this.#context = context;
    this.#id = id;
    this.#committed = this.#head = position;
  }

  get size(): number {
    return this.#head.last - this.#head.taken;
  }

  /** No second read may start meanwhile: its page could remove the messages that the first one is looking for. */
  get isReading(): boolean {
    return this.#reading !== null;
  }

  committed({ position }: OverflowChange): void {
    this.#committed = position;
  }

  rollBack(): void {
    this.#head = this.#committed;
  }

  append(data: Uint8Array): OverflowChange {
    return { position: (this.#head = { ...this.#head, last: this.#head.last + 1 }), appended: data };
  }

  /** For the step that deletes the actor (OV3). */
  orphan(): OverflowChange | undefined {
    return this.size === 0 ? undefined : { position: (this.#head = { ...this.#head, orphaned: this.#head.last }) };
  }

  /** Whether the next page is stored, and the actor can take it. */
  isDue(record: ActorRecord | null): boolean {
    const { taken, orphaned } = this.#head;
    return this.#committed.last > taken && (orphaned > taken || record === null || record.parked.length === 0);
  }

  /** Resolves with null if the shard has ended. */
  async read(): Promise<OverflowPage | null> {
    const context = this.#context;
    const { taken: after, orphaned } = this.#head;
    const limit = Math.min(PAGE_MESSAGES_MAX, (orphaned > after ? orphaned : this.#committed.last) - after);
    this.#reading = "pending";
    const stored = await readStorage(context, async () => {
      const query = { box: "parked", queue: this.#id, after, limit, bytesMax: context.bytesMax } as const;
      const page = await context.store.messages(query);
      if (page[0]?.sequence !== after + 1) throw new Error("a committed parked message is missing");
      return page;
    });
    if (stored === null) return null;
    const check = async (data: Uint8Array): Promise<CheckedMessage> =>
      peekMessage(data)?.isUnchecked === true ? await checkMessage(context, data) : { data, problem: null };
    const messages = await Promise.all(stored.map(({ data }) => check(data)));
    return (this.#reading = { type: "page", after, messages });
  }

  /** Returns the step that moves a page into the record (OV2), or null if a rollback has outdated the page. */
  take(page: OverflowPage, record: ActorRecord | null): Change | null {
    if (page === this.#reading) this.#reading = null;
    if (page.after !== this.#head.taken || !this.isDue(record)) return null;
    const parked: Uint8Array[] = [];
    const deadLetters: Undeliverable[] = [];
    for (const [place, { data, problem }] of page.messages.entries()) {
      const isOrphan = record === null || page.after + place < this.#head.orphaned; // OV3
      const gone = isOrphan ? "the receiver was deleted" : record.isDone ? "the receiver has finished" : null;
      const reason = gone ?? problem ?? sizeProblem(data, this.#context.bytesMax);
      if (reason === null) parked.push(data);
      else deadLetters.push({ id: this.#id, data, reason });
    }
    this.#head = { ...this.#head, taken: page.after + page.messages.length };
    const change = { input: page, deadLetters, overflow: { position: this.#head, isTrimmed: true } };
    if (record === null || parked.length === 0) return change;
    return { ...change, record: { ...record, parked: [...record.parked, ...parked] } };
  }
}
