/**
 * Finds out whether a server is there that nobody hears of: a connection over which nothing comes may take long to break.
 *
 * SK1. Whatever arrives proves it: an answer may wait behind seconds of messages that a busy process has not read yet.
 */
import type { Clock } from "../../base/time/clock.js";
import { whenSilent } from "../../base/time/silence.js";
import type { Transport } from "./transport.js";

/** Has a transport that could move to another server check its present one. Other transports do nothing. */
export function checkForMove(transport: Transport & { checkForMove?(): void }): void {
  transport.checkForMove?.();
}

export interface ServerCheckPort {
  readonly clock: Clock;
  /** Resolves once the server has answered; rejects when the connection breaks. */
  ask(): Promise<void>;
  /** A count that changes whenever something arrives. */
  received(): number;
  /** It owes an answer for too long. */
  silent(): void;
  /** It has answered, maybe after it was silent. */
  answered(): void;
}

/** How long the server may take to answer, milliseconds. */
const ANSWER_MAX_MS = 2_000;
/** Leaves time for TCP to send a lost packet again. */
const ANSWER_MIN_MS = 500;
/** Noticing a silent peer takes about a quarter of `deadMs`, and the move to another server should end within half. */
const ANSWER_SHARE = 0.15;

export class ServerCheck {
  readonly #port: ServerCheckPort;
  /** The question that is not answered yet. */
  #question: object | null = null;
  #limitMs = Infinity;
  #endWatch: (() => void) | null = null;

  constructor(port: ServerCheckPort) {
    this.#port = port;
  }

  /** Asks, unless an answer is awaited already. `deadMs` is the silence after which peers give this process up. */
  begin(deadMs: number = Infinity): void {
    const limitMs = Math.min(Math.max(deadMs * ANSWER_SHARE, ANSWER_MIN_MS), ANSWER_MAX_MS);
    if (limitMs < this.#limitMs) this.#watch(limitMs);
    if (this.#question !== null) return;
    const question = {};
    this.#question = question;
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
    this.#endWatch?.();
    this.#endWatch = null;
    this.#limitMs = Infinity;
  }

  #watch(limitMs: number): void {
    this.#endWatch?.();
    this.#limitMs = limitMs;
    const received = (): number => this.#port.received(); // SK1
    this.#endWatch = whenSilent(this.#port.clock, limitMs, received, () => this.#port.silent());
  }
}
