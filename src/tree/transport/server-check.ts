/**
 * Finds out whether a server is there that nobody hears of: a connection over which nothing comes may take long to break.
 *
 * SK1. Whatever arrives proves it: an answer may wait behind seconds of messages that a busy process has not read yet.
 */
import type { Clock, Timer } from "../../base/time/clock.js";
import { readFirst } from "../../base/time/late-timer.js";

export interface ServerCheckPort {
  readonly clock: Clock;
  /** Resolves once the server has answered; rejects when the connection breaks. */
  ask(): Promise<void>;
  /** Messages that have arrived since the connection was opened. */
  received(): number;
  /** It owes an answer for too long. */
  silent(): void;
  /** It has answered, maybe after it was silent. */
  answered(): void;
}

/** How long the server may take to answer, milliseconds. */
const SERVER_ANSWER_MS = 2_000;

export class ServerCheck {
  readonly #port: ServerCheckPort;
  /** The question that is not answered yet. */
  #question: object | null = null;
  #timer: Timer | null = null;

  constructor(port: ServerCheckPort) {
    this.#port = port;
  }

  /** Asks, unless an answer is awaited already. */
  begin(): void {
    if (this.#question !== null) return;
    const question = {};
    this.#question = question;
    this.#wait();
    const settle = (isThere: boolean): void => {
      if (this.#question !== question) return;
      this.end();
      if (isThere) this.#port.answered();
    };
    this.#port.ask().then(
      () => settle(true),
      () => settle(false),
    );
  }

  /** Whatever comes of it, nobody wants to know. */
  end(): void {
    this.#question = null;
    if (this.#timer !== null) this.#port.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #wait(): void {
    const { clock } = this.#port;
    const before = this.#port.received();
    const dueAtMs = clock.now() + SERVER_ANSWER_MS;
    const timer = clock.setTimeout(() => {
      readFirst(clock, dueAtMs, () => {
        if (this.#timer !== timer) return;
        if (this.#port.received() === before) this.#port.silent();
        else this.#wait(); // SK1
      });
    }, SERVER_ANSWER_MS);
    this.#timer = timer;
  }
}
