/**
 * One browser's position in the feed of one actor.
 *
 * GW6. A reader gets the log's entries in order, and the latest view after the entries that came before that view.
 * GW10. A reader that cannot get all entries after its start is told so.
 */
import { isSameStep } from "../../actors/shard/steps/step-mark.js";
import type { ActorFeed, FeedState } from "./actor-feed.js";
import { type LogEntry, stepOf } from "./feed-log.js";
import { hasGapAtStart, isAfterStart, type ReaderStart } from "./reader-start.js";
import { Rejection } from "./rejection.js";

/** Each method returns server-sent events. */
export interface FrameWriter {
  /** `atMs` is the wall time of an event that is sent only because of when the browser began to listen. */
  frame(json: string, atMs?: number): string;
  /** Shows a view to the reader's user, or reports an error. With `emits`, the events of its step come next. */
  stateFrame(value: FeedState["value"], emits: boolean): string;
  gapFrame(): string;
}

/** A write ends with the frame that takes it beyond this length. */
const WRITE_LENGTH = 65_536;

export class FeedReader {
  readonly feed: ActorFeed;
  readonly #start: ReaderStart;
  #position = 0;
  /** The entries below this position are a replay. Null until the feed has a state. */
  #liveFrom: number | null = null;
  #shown: FeedState["value"] | null = null;

  constructor(feed: ActorFeed, start: ReaderStart) {
    this.feed = feed;
    this.#start = start;
  }

  get hasState(): boolean {
    return this.#shown !== null && this.feed.state !== null;
  }

  get isUpToDate(): boolean {
    return this.#shown === this.feed.state?.value && this.#position === this.feed.log.end;
  }

  /** Makes `take` offer the state once more. */
  repeatState(): void {
    this.#shown = null;
  }

  /** Returns the next frames, or an empty string if there are none. */
  take(writer: FrameWriter): string {
    const { log, state } = this.feed;
    let hasGap = this.#position < log.start;
    if (this.#liveFrom === null) {
      if (state === null) return "";
      this.#liveFrom = log.end;
      hasGap = hasGapAtStart(this.#start, this.feed, state);
    }
    let text = hasGap ? writer.gapFrame() : ""; // GW10
    for (this.#position = Math.max(this.#position, log.start); text.length < WRITE_LENGTH; this.#position++) {
      const entry = log.at(this.#position);
      if (state !== null && state.position <= this.#position) text += this.#show(state.value, entry, writer); // GW6
      if (entry === undefined) break;
      if (this.#wants(entry)) text += this.#frameOf(entry, writer);
    }
    return text;
  }

  get #isReplay(): boolean {
    return this.#position < (this.#liveFrom ?? Infinity);
  }

  #show(value: FeedState["value"], next: LogEntry | undefined, writer: FrameWriter): string {
    if (value === this.#shown) return "";
    this.#shown = value;
    const isOwn = next?.type === "emitted" && !(value instanceof Rejection) && isSameStep(next.step, value);
    return writer.stateFrame(value, isOwn && this.#wants(next));
  }

  #frameOf(entry: LogEntry, writer: FrameWriter): string {
    if (entry.type === "gap") return writer.gapFrame();
    const isByTime = this.#start.step === null && this.#isReplay;
    return writer.frame(entry.json, isByTime ? stepOf(entry)?.atMs : undefined);
  }

  #wants(entry: LogEntry): boolean {
    const start = this.#start;
    if (entry.type === "run") {
      const resumed = start.runs.find(([run]) => run === entry.run.name);
      if (resumed !== undefined) return entry.offset >= resumed[1];
      if (entry.run.end === null || !this.#isReplay) return true;
    }
    const step = stepOf(entry);
    if (step === null) return false;
    // This gateway may lag behind the one from which the browser has come.
    const mayBeKnown = this.#isReplay || (entry.type === "emitted" && step.createdAtMs === start.step?.createdAtMs);
    return !mayBeKnown || isAfterStart(step, start);
  }
}
