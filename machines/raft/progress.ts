/** What a leader knows of one other member, and what it sends it next: flow control. */
import type { EntryLog } from "./entry-log.js";
import { batchOf, type Body, type BodyOf, bytesOf, type Entry, type Snapshot } from "./messages.js";
import type { RaftSettings } from "./settings.js";

export type Flow =
  /** Where the two logs part is not known: one message at a time. */
  | "probe"
  /** Entries are sent as they come, as far as the window allows. */
  | "replicate"
  /** It needs entries that are gone: one chunk at a time. */
  | "snapshot";

/** Heartbeats without progress after which something is taken for lost. */
const STALLED_BEATS = 2;

export class Progress {
  /** Its disk has the leader's log up to here. */
  match = 0;
  /** The latest round of heartbeats that it has answered. */
  round = 0;
  /** Heartbeats since it was heard. Counted and not timed, so that a leader's own stall is nobody's silence. */
  silentBeats = 0;
  /** The commit index that it was sent. */
  told = 0;
  /** Somebody there waits until this index is committed. */
  awaited = 0;
  readonly #log: EntryLog;
  readonly #settings: RaftSettings;
  #flow: Flow = "probe";
  #next: number;
  /** A message is to go, whether or not one is on its way. */
  #isDue = true;
  #stalledBeats = 0;
  #window: { readonly index: number; readonly bytes: number }[] = [];
  #windowBytes = 0;
  #sending: { readonly snapshot: Snapshot; offset: number } | null = null;

  constructor(log: EntryLog, settings: RaftSettings) {
    this.#log = log;
    this.#settings = settings;
    this.#next = log.lastIndex + 1;
  }

  get flow(): Flow {
    return this.#flow;
  }

  /** What is to be sent now; null for nothing more. */
  take(): Body | null {
    const mayGoOn = this.#flow === "replicate" && this.#windowBytes < this.#settings.windowBytes;
    if (!this.#isDue && !(mayGoOn && this.#next <= this.#log.lastIndex)) return null;
    if (this.#flow !== "snapshot" && this.#next < this.#log.firstIndex) this.#enter("snapshot");
    this.#isDue = false;
    if (this.#flow === "snapshot") return this.#chunk();
    return this.#append(mayGoOn || this.#flow === "probe" ? this.#log.from(this.#next, this.#settings.batchBytes) : []);
  }

  beat(): void {
    this.silentBeats++;
    if (this.match < this.#log.lastIndex) this.#stalledBeats++;
  }

  answered(round: number): void {
    this.round = Math.max(this.round, round);
    if (this.#stalledBeats < STALLED_BEATS) return;
    this.#stalledBeats = 0;
    this.#isDue = true;
  }

  appended(index: number): void {
    if (index < this.match || index > this.#log.lastIndex) return;
    if (index > this.match) this.#stalledBeats = 0;
    this.match = index;
    if (this.#flow === "replicate") return this.#free(index);
    if (index < Math.min(this.#sending?.snapshot.index ?? 0, this.#log.firstIndex - 1)) return;
    this.#enter("replicate");
    this.#next = index + 1;
  }

  rejected({ index, hint }: BodyOf<"rejected">): void {
    const isStale = index <= this.match || (this.#flow === "probe" && index !== this.#next - 1);
    if (isStale || this.#flow === "snapshot") return;
    this.#enter("probe");
    this.#next = Math.max(this.match, Math.min(index - 1, this.#log.lastInCommon(hint))) + 1;
  }

  chunkTaken({ index, offset }: BodyOf<"chunkReply">): void {
    if (this.#sending?.snapshot.index !== index || this.#sending.offset === offset) return;
    this.#sending.offset = offset;
    this.#stalledBeats = 0;
    this.#isDue = true;
  }

  #enter(flow: Flow): void {
    this.#flow = flow;
    this.#isDue = flow !== "replicate";
    this.#window = [];
    this.#windowBytes = 0;
    this.#sending = null;
  }

  #free(index: number): void {
    this.#next = Math.max(this.#next, index + 1);
    while ((this.#window[0]?.index ?? Infinity) <= index) this.#windowBytes -= this.#window.shift()?.bytes ?? 0;
  }

  #append(entries: readonly Entry[]): Body {
    const { commit } = this.#log;
    const after = this.#log.positionAt(this.#next - 1);
    if (this.#flow === "replicate" && entries.length > 0) {
      const bytes = entries.reduce((sum, entry) => sum + bytesOf(entry), 0);
      this.#next += entries.length;
      this.#window.push({ index: this.#next - 1, bytes });
      this.#windowBytes += bytes;
      this.told = Math.min(commit, this.#next - 1);
    }
    return { type: "append", after, entries, commit };
  }

  /** A snapshot that has begun to arrive is sent to its end, also if there is a newer one. */
  #chunk(): Body {
    if (this.#sending === null || this.#sending.offset === 0)
      this.#sending = { snapshot: this.#log.snapshot, offset: 0 };
    const { snapshot, offset } = this.#sending;
    const entries = batchOf(snapshot.entries, offset, this.#settings.batchBytes);
    return { type: "chunk", part: { ...snapshot, entries }, offset, total: snapshot.entries.length };
  }
}
