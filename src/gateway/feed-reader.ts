/**
 * One browser's position in the feed of one actor.
 *
 * GW6. A reader gets the log's entries in order, and the latest view after the entries that came before that view.
 */
import type { ActorView } from "../actors/kind/views.js";
import type { WatchTarget } from "../browser/wire.js";
import type { ActorFeed, FeedState, LogEntry } from "./actor-feed.js";
import { Rejection } from "./rejection.js";

export interface FrameWriter {
  /** Returns the server-sent event for a frame's JSON. */
  frame(json: string): string;
  /** Returns the server-sent event that shows a view to the reader's user, or that reports an error. */
  stateFrame(value: ActorView | Rejection): string;
}

/** A write ends with the frame that takes it beyond this length. */
const WRITE_LENGTH = 65_536;

export class FeedReader {
  readonly feed: ActorFeed;
  readonly #target: WatchTarget;
  readonly #joinedAt: number;
  #position: number;
  #shown: FeedState["value"] | null = null;

  constructor(feed: ActorFeed, target: WatchTarget) {
    this.feed = feed;
    this.#target = target;
    this.#joinedAt = feed.end;
    this.#position = feed.start;
  }

  get hasShownState(): boolean {
    return this.#shown !== null;
  }

  /** Returns the next frames, or an empty string if the reader is up to date. */
  take(writer: FrameWriter): string {
    const { log, start, end, state } = this.feed;
    let text = "";
    for (this.#position = Math.max(this.#position, start); text.length < WRITE_LENGTH; this.#position++) {
      if (state !== null && state.position <= this.#position) text += this.#show(state.value, writer); // GW6
      if (this.#position === end) break;
      const entry = log[this.#position - start] as LogEntry;
      if (this.#wants(entry)) text += writer.frame(entry.json);
    }
    return text;
  }

  #show(value: FeedState["value"], writer: FrameWriter): string {
    const last = this.#shown;
    if (value === last) return "";
    this.#shown = value;
    const isRepeated = last instanceof Rejection && value instanceof Rejection && last.code === value.code;
    return isRepeated ? "" : writer.stateFrame(value);
  }

  #wants(entry: LogEntry): boolean {
    const { seen, runs } = this.#target;
    if (entry.run === null) {
      return seen?.[0] === entry.createdAtMs ? entry.revision > seen[1] : this.#position >= this.#joinedAt;
    }
    const { name, endPosition } = entry.run;
    const resumed = runs.find(([run]) => run === name);
    // A run that had ended before the reader came is sent only to a reader that has its beginning.
    return resumed === undefined ? endPosition >= this.#joinedAt : entry.offset >= resumed[1];
  }
}
