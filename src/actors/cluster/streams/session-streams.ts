/**
 * Moves chunks from the actors' buffers into the answers of one watch session.
 *
 * AC1. A watcher gets the chunks of a run before the view that ends the run.
 * AC2. Other chunks stay in the actor's buffer until an answer has room, so a slow caller holds few of them.
 */
import { LinkedSet } from "../../../base/linked-map.js";
import { encodeKept } from "../../../tree/protocol/payloads/payload.js";
import type { Shard } from "../../shard/shard.js";
import { type StepKey, stepKeyOf, type StepMark } from "../../shard/steps/step-mark.js";
import type { StreamEntry } from "../../shard/streams/stream-buffer.js";
import type { StreamCursor, StreamStart } from "../../shard/streams/stream-cursor.js";
import type { StreamItem } from "../../shard/streams/streams.js";

export interface SessionPort {
  /** Adds an encoded `StreamItem` to what the caller gets next. */
  push(watcher: number, data: Uint8Array): void;
  /** Whether the next answer has room for more. */
  hasCapacity(): boolean;
  /** The size of what the caller has not yet confirmed. */
  bytes(): number;
  wake(): void;
}

interface Reader {
  readonly id: string;
  readonly cursor: StreamCursor;
  readonly wantsReplay: boolean;
  hasView: boolean;
}

/** A caller that is further behind loses the chunks that would have to precede a view. */
const BACKLOG_BYTES_MAX = 16_777_216;

export class SessionStreams {
  readonly #shard: Shard;
  readonly #port: SessionPort;
  readonly #readers = new Map<number, Reader>();
  /** The watchers that may have unread entries, in the order of their turns. */
  readonly #due = new LinkedSet<number>();

  constructor(shard: Shard, port: SessionPort) {
    this.#shard = shard;
    this.#port = port;
  }

  add(watcher: number, id: string, start: StreamStart): void {
    const cursor = this.#shard.streams.read(id, start, () => {
      if (!reader.hasView || this.#due.has(watcher)) return;
      this.#due.add(watcher);
      this.#port.wake();
    });
    const reader: Reader = { id, cursor, wantsReplay: start.replayAfter !== undefined, hasView: false };
    this.#readers.set(watcher, reader);
    this.#port.push(watcher, encodeKept({ known: cursor.knownRuns() } satisfies StreamItem, "runs"));
  }

  remove(watcher: number): void {
    this.#readers.get(watcher)?.cursor.close();
    this.#readers.delete(watcher);
    this.#due.delete(watcher);
  }

  /** Call it before a view is pushed (AC1). A run that this revision has started follows the view. */
  beforeView(watcher: number, view: StepKey | null): void {
    const reader = this.#readers.get(watcher);
    if (reader === undefined) return;
    const { cursor, hasView } = reader;
    const revision = view?.revision ?? Infinity;
    const isReplay = reader.wantsReplay && !hasView;
    const isEarlier = ({ run }: StreamEntry): boolean => (hasView ? run.revision < revision : run.end !== null);
    const mustPrecede = (entry: StreamEntry): boolean => isReplay || entry.sequence !== entry.run.end?.sequence;
    const last = cursor.lastUnread((entry) => isEarlier(entry) && mustPrecede(entry));
    const isDue = (entry: StreamEntry): boolean => entry.sequence <= last || isEarlier(entry);
    let lost: StepMark | null = null;
    for (let entry = cursor.take(isDue); entry !== undefined; entry = cursor.take(isDue)) {
      if (this.#port.bytes() < BACKLOG_BYTES_MAX) this.#port.push(watcher, entry.data);
      else lost = entry.run.end?.step ?? lost;
    }
    if (isReplay) {
      const replayed = { ...this.#shard.streams.coverage(reader.id), ...(lost && { lost }) };
      const item: StreamItem = { replayed, step: view && stepKeyOf(view) };
      this.#port.push(watcher, encodeKept(item, "replay"));
    }
    reader.hasView = true;
    this.#due.add(watcher);
  }

  /** Fills the next answer (AC2). A watcher that has more waits behind the others. */
  fill(): void {
    for (const watcher of this.#due) {
      if (!this.#port.hasCapacity()) return;
      const { cursor } = this.#readers.get(watcher) as Reader;
      this.#due.delete(watcher);
      for (let entry = cursor.take(); entry !== undefined; entry = cursor.take()) {
        this.#port.push(watcher, entry.data);
        if (!this.#port.hasCapacity()) return this.#due.add(watcher);
      }
    }
  }
}
