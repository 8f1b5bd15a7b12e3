/**
 * Counts the size of one log line while its fields are copied, so that many large fields make no huge line either.
 *
 * Once the line is full, nested lists and objects take no more entries, and texts are cut short. The line's own fields
 * still get a reserve, because a late one may be the `id` that an operator searches for.
 */
import { boundedText, jsonBytesOf, TEXT_BYTES_MAX } from "./bounded-text.js";

const LINE_BYTES = 49_152;
const RESERVE_BYTES = 16_384;
/** What a text may take even in a full line. */
const TEXT_BYTES_MIN = 512;
const NAME_LENGTH_MAX = 200;
/** What an entry is charged besides its texts: a number's digits and the punctuation. */
const ENTRY_BYTES = 16;

export class LineBudget {
  #bytesLeft = LINE_BYTES;

  get isFull(): boolean {
    return this.#bytesLeft <= 0;
  }

  get isReserveSpent(): boolean {
    return this.#bytesLeft <= -RESERVE_BYTES;
  }

  /** Charges one entry of a list or an object, and returns its name as the line has it. */
  entry(name = ""): string {
    const kept = name.length > NAME_LENGTH_MAX ? boundedText(name, NAME_LENGTH_MAX) : name;
    this.#bytesLeft -= ENTRY_BYTES + jsonBytesOf(kept);
    return kept;
  }

  /** Charges a text, and returns what the line has of it, without secrets. */
  text(text: string): string {
    const bytesMax = Math.max(TEXT_BYTES_MIN, Math.min(TEXT_BYTES_MAX, this.#bytesLeft));
    const kept = boundedText(text, bytesMax);
    // A long text that was all secret has taken time too.
    this.#bytesLeft -= Math.max(jsonBytesOf(kept), Math.min(text.length, bytesMax));
    return kept;
  }
}
