/**
 * Passes one actor's emitted events to its listeners. Each listener has its own position in each run, so that the
 * gateway can repeat a run for a listener that came late.
 *
 * BC2. A listener gets the chunks of a run once and in order, and is told of a gap.
 */
import type { ChunkPosition } from "./api.js";
import { guarded } from "./error.js";
import { type ChunkFrame, type EmittedFrame, RUNS_MAX, type WatchTarget, type WireEvent } from "./wire.js";

export type Listener = (event: WireEvent, position: ChunkPosition) => void;

interface Progress {
  /** The gateway's offset that is expected next. It also counts chunks that are not exposed. */
  readonly next: number;
  /** The listener's offset that comes next. */
  readonly count: number;
  readonly hasGap: boolean;
}

interface Entry {
  readonly type: string;
  readonly listener: Listener;
  readonly onGap: (() => void) | undefined;
  readonly runs: Map<string, Progress>;
}

export class Listeners {
  readonly #entries = new Set<Entry>();
  /** The runs that have not been seen to end, each with the offset after its latest chunk. */
  readonly #running = new Map<string, number>();

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  get isMidStream(): boolean {
    return this.#running.size > 0;
  }

  /** Returns a function that removes the listener. */
  add(type: string, listener: Listener, onGap?: () => void): () => void {
    const entry: Entry = { type, listener, onGap, runs: new Map() };
    this.#entries.add(entry);
    return () => void this.#entries.delete(entry);
  }

  /** Where the gateway is to resume each run. */
  positions(): WatchTarget["runs"] {
    return Array.from(this.#running, ([run, next]) => [
      run,
      Math.min(next, ...Array.from(this.#entries, ({ runs }) => runs.get(run)?.next ?? 0)),
    ]);
  }

  chunk({ chunk, run, offset, from }: ChunkFrame): void {
    remember(this.#running, run, offset + 1);
    for (const entry of Array.from(this.#entries)) {
      const { next, count, hasGap: hadGap } = entry.runs.get(run) ?? { next: 0, count: 0, hasGap: false };
      if (offset < next) continue; // BC2
      const missed = Math.max(0, from - next);
      const hasGap = hadGap || missed > 0;
      remember(entry.runs, run, { next: offset + 1, count: count + missed + 1, hasGap });
      if (missed > 0) this.#tellOfGap(entry);
      this.#call(entry, chunk, { run, offset: count + missed, hasGap });
    }
  }

  emitted({ emitted, createdAtMs, revision }: EmittedFrame): void {
    const run = `${createdAtMs}.${revision}`;
    emitted.forEach((event, offset) => {
      for (const entry of Array.from(this.#entries)) this.#call(entry, event, { run, offset, hasGap: false });
    });
  }

  /** The listeners keep their positions: a replica that lags may send the run again. */
  ended(run: string): void {
    this.#running.delete(run);
  }

  gap(): void {
    for (const entry of Array.from(this.#entries)) this.#tellOfGap(entry);
  }

  /** Makes the listeners get the running streams from their start again. */
  forgetRuns(): void {
    this.#running.clear();
    for (const { runs } of this.#entries) runs.clear();
  }

  #tellOfGap(entry: Entry): void {
    if (this.#entries.has(entry)) guarded(() => entry.onGap?.());
  }

  #call(entry: Entry, event: WireEvent, position: ChunkPosition): void {
    const isWanted = entry.type === event.type || entry.type === "*";
    if (isWanted && this.#entries.has(entry)) guarded(() => entry.listener(event, position));
  }
}

/** Keeps the runs that were active last. */
function remember<Value>(runs: Map<string, Value>, run: string, value: Value): void {
  runs.delete(run);
  runs.set(run, value);
  if (runs.size > RUNS_MAX) runs.delete(runs.keys().next().value as string);
}
