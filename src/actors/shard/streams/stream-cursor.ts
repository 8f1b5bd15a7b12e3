/** Decides which entries of an actor's stream buffer a reader gets next. */
import { isLaterStep, type StepKey } from "../steps/step-mark.js";
import type { StreamBuffer, StreamEntry } from "./stream-buffer.js";

/** Where a reader starts. */
export interface StreamStart {
  /** The next offset of each run that the reader has begun. */
  readonly next: readonly (readonly [run: string, offset: number])[];
  /** Runs that have ended within this time are read too. They were running while the reader's request was on its way. */
  readonly missedMs: number;
  /** So are runs that have started after this revision of the actor. */
  readonly revision?: number | undefined;
  /** Asks for the machine's events and the ended runs that are kept and come after this step; null for all of them. */
  readonly replayAfter?: StepKey | null | undefined;
}

interface CursorPort {
  /** The shard's sequence number when the reader came. */
  readonly sequence: number;
  /** Runs that ended until this monotonic time are skipped, unless the reader has begun them. */
  readonly sinceMs: number;
  /** Runs that started after this revision are never skipped. */
  readonly revision: number;
  readonly replayAfter: StreamStart["replayAfter"];
  buffer(): StreamBuffer | undefined;
  close(): void;
}

/** One reader's place in the stream of one actor. It holds no chunks. */
export class StreamCursor {
  readonly #next: ReadonlyMap<string, number>;
  readonly #port: CursorPort;
  #sequence = 0;

  constructor(next: ReadonlyMap<string, number>, port: CursorPort) {
    this.#next = next;
    this.#port = port;
  }

  /** Those of the reader's runs that it can read on. */
  knownRuns(): readonly string[] {
    if (this.#next.size === 0) return [];
    const kept = new Set(Array.from(this.#port.buffer()?.runs() ?? [], ({ id }) => id));
    return [...this.#next.keys()].filter((id) => kept.has(id));
  }

  /** Returns the next entry and moves past it, if there is one and `isDue` accepts it. */
  take(isDue?: (entry: StreamEntry) => boolean): StreamEntry | undefined {
    for (;;) {
      const entry = this.#port.buffer()?.after(this.#sequence);
      if (entry === undefined) return undefined;
      const isWanted = this.#isWanted(entry);
      if (isWanted && isDue?.(entry) === false) return undefined;
      this.#sequence = entry.sequence;
      if (isWanted) return entry;
    }
  }

  /** The sequence number of the last unread entry that matches; 0 if there is none. */
  lastUnread(matches: (entry: StreamEntry) => boolean): number {
    const last = this.#port.buffer()?.lastAfter(this.#sequence, (entry) => this.#isWanted(entry) && matches(entry));
    return last?.sequence ?? 0;
  }

  close(): void {
    this.#port.close();
  }

  #isWanted({ run: { id, end, revision }, offset, sequence }: StreamEntry): boolean {
    const { replayAfter } = this.#port;
    const isReplayed = replayAfter !== undefined && end !== null && isLaterStep(end.step, replayAfter);
    // The machine's later events travel with their views.
    if (id === null) return isReplayed && sequence <= this.#port.sequence;
    const next = this.#next.get(id);
    if (next !== undefined) return offset >= next || sequence === end?.sequence;
    if (isReplayed || end === null || revision > this.#port.revision) return true;
    return end.sequence > this.#port.sequence || (replayAfter === undefined && end.atMs > this.#port.sinceMs);
  }
}
