/**
 * One holding of a log, as its holder sees it: what it wrote and has not seen come back, and how long it is sure.
 *
 * L4. A holder is sure until a while after it first sent the latest of its records that came back, and a little less long
 *     than others wait in silence. Then it is unsure, but not deposed: what has not come back is sent again in its old place.
 */
import type { ResignRecord, WriteRecord } from "./record.js";

/** How much faster one clock may run than another. */
export const CLOCK_DRIFT = 0.02;

/** What a holder has written, with whatever the runtime keeps of it. */
export interface Sent<Content> {
  readonly record: WriteRecord | ResignRecord;
  readonly content: Content;
  readonly firstMs: number;
  latestMs: number;
}

export interface HoldingOptions {
  readonly by: string;
  readonly term: number;
  /** That of the claim. */
  readonly index: number;
  /** When the claim was sent, milliseconds. */
  readonly claimedMs: number;
  readonly silenceMs: number;
}

/** What is to be done: write a record now, whatever is in it, or write these again. */
export type Upkeep<Content> = "beat" | readonly Sent<Content>[] | null;

export class Holding<Content> {
  readonly #options: HoldingOptions;
  readonly #beatMs: number;
  /** Records that have not come back, oldest first. */
  #sent: Sent<Content>[] = [];
  /** The index that the next record follows. */
  #after: number;
  #writtenMs: number;
  /** When the latest record that came back was first sent. */
  #provenMs: number;
  #isAsked = false;

  constructor(options: HoldingOptions) {
    this.#options = options;
    this.#beatMs = options.silenceMs / 3;
    this.#after = options.index;
    this.#writtenMs = this.#provenMs = options.claimedMs;
  }

  /** Until when nobody else can hold the log, milliseconds. */
  get sureUntilMs(): number {
    return this.#provenMs + this.#options.silenceMs * (1 - CLOCK_DRIFT); // L4
  }

  /** What has not come back, oldest first. */
  get sent(): readonly Sent<Content>[] {
    return this.#sent;
  }

  /** The index that the next record will have if it counts. */
  get nextIndex(): number {
    return this.#after + 1;
  }

  write(content: Content, { token, wallMs }: Pick<WriteRecord, "token" | "wallMs">, nowMs: number): WriteRecord {
    const { by, term } = this.#options;
    return this.#keep({ kind: "write", by, term, after: this.#after++, token, wallMs }, content, nowMs);
  }

  resign(content: Content, heir: string, nowMs: number): ResignRecord {
    const { by, term } = this.#options;
    return this.#keep({ kind: "resign", by, term, after: this.#after++, heir }, content, nowMs);
  }

  #keep<R extends WriteRecord | ResignRecord>(record: R, content: Content, nowMs: number): R {
    this.#sent.push({ record, content, firstMs: nowMs, latestMs: nowMs });
    this.#writtenMs = nowMs;
    this.#isAsked = false;
    return record;
  }

  /** The oldest of them came back and counts. */
  returned(): Sent<Content> | null {
    const sent = this.#sent.shift() ?? null;
    if (sent !== null) this.#provenMs = sent.firstMs;
    return sent;
  }

  /** Somebody asks whether there is a holder. */
  asked(): void {
    this.#isAsked = true;
  }

  /** When `upkeep` is due, milliseconds. */
  wakeAtMs(nowMs: number): number {
    const [oldest] = this.#sent;
    if (this.#isAsked) return nowMs;
    if (oldest !== undefined) return oldest.latestMs + this.#beatMs;
    return nowMs >= this.sureUntilMs ? nowMs : this.#writtenMs + this.#beatMs;
  }

  upkeep(nowMs: number): Upkeep<Content> {
    if (nowMs < this.wakeAtMs(nowMs)) return null;
    const [oldest] = this.#sent;
    if (oldest === undefined || nowMs < oldest.latestMs + this.#beatMs) return "beat";
    for (const each of this.#sent) each.latestMs = nowMs;
    return [...this.#sent]; // L4
  }
}
