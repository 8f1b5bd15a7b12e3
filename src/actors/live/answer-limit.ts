/**
 * How many bytes the next answer to a poll may have. An answer that takes too long on a narrow link is given up, and asked
 * for again into the same queue. So answers begin small, and grow only while they are confirmed promptly.
 */
const LIMIT_MIN_BYTES = 32_768;
const PROMPT_MS = 250;

export class AnswerLimit {
  bytes: number = LIMIT_MIN_BYTES;
  #last: { readonly atMs: number; readonly isFull: boolean } | null = null;

  answered(bytes: number, nowMs: number): void {
    this.#last = { atMs: nowMs, isFull: bytes >= this.bytes };
  }

  polled(nowMs: number): void {
    if (this.#last === null) return;
    if (nowMs - this.#last.atMs > PROMPT_MS) this.bytes = Math.max(LIMIT_MIN_BYTES, this.bytes / 2);
    else if (this.#last.isFull) this.bytes *= 2;
    this.#last = null;
  }
}
