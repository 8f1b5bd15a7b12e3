/**
 * Removes old records from a stream, once it is certain that the stream is the one that was read. A stream that was restored
 * from a backup meanwhile may hold nothing but the records that would be removed.
 *
 * The proof is the stream's last record: the reader must have read it too, with the same time, no earlier than the record at
 * which the truncation was requested. The record itself is not fetched (JS4).
 */
import type { JetStreamApi } from "./jet-stream-api.js";
import type { Bookmark } from "./jet-stream-reader.js";

export class Truncation {
  readonly #api: JetStreamApi;
  readonly #subject: string;
  readonly #before: number;
  /** Times of the records that were read since the request, by sequence. */
  readonly #times = new Map<number, string>();
  /** The stream's last record; null until the server has answered. */
  #end: Bookmark | null = null;
  #isOver = false;

  /** Starts to remove the records before the sequence `before`. `last` is the reader's latest record. */
  constructor(api: JetStreamApi, { subject, before, last }: { subject: string; before: number; last: Bookmark }) {
    this.#api = api;
    this.#subject = subject;
    this.#before = before;
    this.read(last);
    api.inspect().then(
      (state) => (state === null ? this.cancel() : this.#compare({ sequence: state.last, time: state.lastTime })),
      () => this.cancel(),
    );
  }

  /** Call for each record that the reader gets. */
  read({ sequence, time }: Bookmark): void {
    if (this.#isOver) return;
    this.#times.set(sequence, time);
    if (this.#end !== null) this.#compare(this.#end);
  }

  /** Gives up. The truncation after the next snapshot makes up for it. */
  cancel(): void {
    this.#isOver = true;
    this.#times.clear();
  }

  #compare(end: Bookmark): void {
    if (this.#isOver) return;
    this.#end = end;
    const [first = 0] = this.#times.keys();
    if (end.sequence >= first + this.#times.size) return;
    if (this.#times.get(end.sequence) === end.time) this.#api.purge(this.#subject, this.#before).catch(() => {});
    this.cancel();
  }
}
