/** Sends the progress of one attempt. One report is in flight at a time, and of those behind it only the latest is sent. */
import type { BoardLine } from "../client/board-line.js";
import { isOver, unlessOver } from "../client/task-board.js";

export class ProgressReporter {
  readonly #line: BoardLine;
  readonly #token: number;
  #latest: { readonly value: unknown } | null = null;
  #sending: Promise<void> | null = null;

  constructor(line: BoardLine, token: number) {
    this.#line = line;
    this.#token = token;
  }

  /** Takes a packed value. Resolves when the root has it or a later one, or the attempt is over. */
  report(value: unknown): Promise<void> {
    this.#latest = { value };
    return (this.#sending ??= this.#sendAll());
  }

  /** Sends the latest value now, so that it precedes the attempt's end. */
  flush(): void {
    if (this.#latest !== null) this.#send().catch(unlessOver);
  }

  async #sendAll(): Promise<void> {
    try {
      while (this.#latest !== null) await this.#send();
    } catch (error) {
      if (!isOver(error)) throw error;
    } finally {
      this.#sending = null;
    }
  }

  #send(): Promise<unknown> {
    const progress = this.#latest?.value;
    this.#latest = null;
    return this.#line.propose({ type: "task.progress", token: this.#token, progress });
  }
}
