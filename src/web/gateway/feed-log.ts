/**
 * The frames that a feed keeps for its readers: chunks, the ends of runs, the machine's events and notices of gaps.
 *
 * GW5. The log is bounded in bytes, alone and together with all others, and waits for no reader.
 */
import { isLaterStep, REPLAY_MS, type StepMark } from "../../actors/shard/steps/step-mark.js";
import type { StreamBudget } from "../../actors/shard/streams/stream-buffer.js";
import { encode } from "../browser/codec.js";
import type { FrameBody } from "../browser/wire.js";
import type { Clock } from "../../base/time/clock.js";
import type { GatewaySettings } from "./options.js";

export interface LogContext {
  readonly clock: Clock;
  readonly settings: Pick<GatewaySettings, "bufferBytesMax" | "totalBufferBytesMax">;
  readonly budget: StreamBudget;
}

export interface Run {
  readonly name: string;
  /** The offset that is expected next. */
  next: number;
  /** Where the unlisted chunks before the next listed one begin. */
  from: number;
  /** Null while it runs. `atMs` is monotonic time, and `step` is null if the actor's owner has not named one. */
  end: { readonly atMs: number; readonly step: StepMark | null } | null;
}

type Subject =
  | { readonly type: "run"; readonly run: Run; readonly offset: number }
  /** `gap` says that events up to this step may be missing. */
  | { readonly type: "emitted" | "gap"; readonly step: StepMark };

export type LogEntry = Subject & { readonly json: string; readonly atMs: number };

const ENTRY_BYTES = 128;

export class FeedLog {
  /** The position of the first entry. */
  start = 0;
  bytes = 0;
  /** The latest step of which an entry has been dropped. */
  lost: StepMark | null = null;
  readonly #context: LogContext;
  readonly #offer: () => void;
  /** The first `#dropped` places are empty, because `shift` copies a long array each time. */
  #entries: (LogEntry | undefined)[] = [];
  #dropped = 0;
  /** The readers have been offered the entries below this position. */
  #offered = 0;

  /** `offer` lets the readers take what they can. */
  constructor(context: LogContext, offer: () => void) {
    this.#context = context;
    this.#offer = offer;
  }

  get end(): number {
    return this.start + this.#entries.length - this.#dropped;
  }

  /** Returns undefined for a position before `start` or from `end` on. */
  at(position: number): LogEntry | undefined {
    return this.#entries[position - this.start + this.#dropped];
  }

  findLast(isWanted: (entry: LogEntry) => boolean): LogEntry | undefined {
    return this.#entries.findLast((entry) => entry !== undefined && isWanted(entry));
  }

  append(body: FrameBody, subject: Subject): void {
    const { clock, settings, budget } = this.#context;
    const entry = { ...subject, json: encode(body), atMs: clock.now() };
    this.#entries.push(entry);
    this.#count(bytesOf(entry));
    this.trim(settings.bufferBytesMax);
    budget.enforce(settings.totalBufferBytesMax);
  }

  offer(): void {
    this.#offered = this.end;
    this.#offer();
  }

  /** The readers that keep up get an entry before it is dropped, also in a burst that exceeds the log. */
  trim(bytesMax: number): void {
    while (this.bytes > bytesMax) {
      if (this.start >= this.#offered) this.offer();
      this.#dropOldest(); // GW5
    }
  }

  expire(nowMs: number): void {
    while (isExpired(this.at(this.start), nowMs)) this.#dropOldest();
  }

  #dropOldest(): void {
    const entry = this.at(this.start) as LogEntry;
    const step = stepOf(entry);
    if (step !== null && isLaterStep(step, this.lost)) this.lost = step;
    this.#count(-bytesOf(entry));
    this.start++;
    this.#entries[this.#dropped++] = undefined;
    if (2 * this.#dropped < this.#entries.length) return;
    this.#entries = this.#entries.slice(this.#dropped);
    this.#dropped = 0;
  }

  #count(bytes: number): void {
    this.bytes += bytes;
    this.#context.budget.count(this, bytes);
  }
}

export function stepOf(entry: LogEntry): StepMark | null {
  return entry.type === "run" ? (entry.run.end?.step ?? null) : entry.step;
}

function bytesOf({ json }: LogEntry): number {
  return ENTRY_BYTES + Buffer.byteLength(json);
}

function isExpired(entry: LogEntry | undefined, nowMs: number): boolean {
  const sinceMs = entry?.type === "run" ? entry.run.end?.atMs : entry?.atMs;
  return sinceMs !== undefined && nowMs - sinceMs >= REPLAY_MS;
}
