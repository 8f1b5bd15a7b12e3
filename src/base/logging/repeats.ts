/** Decides which warnings are printed, and reports the number of the others after a minute or before the process ends. */
import { WARNING_NAME } from "../mishaps.js";
import { flushNow } from "./exit-flush.js";

const WINDOW_MS = 60_000;
/** The most different messages of one event that are printed in a window. */
const MESSAGES_MAX = 5;
/** The most actors for which one message is printed in a window. */
const ACTORS_MAX = 5;
const COMPARED_LENGTH_MAX = 1_000;
const WORD = /[\p{L}\w-]+/gu;

interface Window {
  readonly event: string;
  /** For the pattern of each printed message, the ids of the actors that it was about. */
  readonly printed: Map<string, Set<string>>;
  omitted: number;
  lastOmitted: string;
}

/** Shared by all counters, so that the process gets one listener. */
const unreported = new Set<Window>();

export class Repeats {
  readonly #windows = new Map<string, Window>();

  /**
   * Returns whether to print the message, and otherwise counts it. The message must have passed `safeLine`. Messages
   * about different actors are no repeats, because users search for an actor's id. They count as one message, so that
   * a fault that hits many actors does not hide another.
   */
  admit(event: string, message: string, actorId = ""): boolean {
    const window = this.#windows.get(event) ?? this.#open(event);
    const pattern = patternOf(message.slice(0, COMPARED_LENGTH_MAX), actorId);
    const actors = window.printed.get(pattern);
    const isNews =
      actors === undefined ? window.printed.size < MESSAGES_MAX : !actors.has(actorId) && actors.size < ACTORS_MAX;
    if (isNews) {
      window.printed.set(pattern, (actors ?? new Set<string>()).add(actorId));
      return true;
    }
    this.omit(event, message);
    return false;
  }

  /** Counts a message that is not printed. */
  omit(event: string, message: string): void {
    const window = this.#windows.get(event) ?? this.#open(event);
    window.omitted += 1;
    window.lastOmitted = message;
    if (unreported.size === 0) process.on("beforeExit", reportRepeats).on("exit", reportAtExit);
    unreported.add(window);
  }

  /** Returns the event's count, which the caller then reports itself. */
  takeOmitted(event: string): number {
    const window = this.#windows.get(event);
    const omitted = window?.omitted ?? 0;
    if (window !== undefined) resetCount(window);
    return omitted;
  }

  #open(event: string): Window {
    const window: Window = { event, printed: new Map(), omitted: 0, lastOmitted: "" };
    this.#windows.set(event, window);
    const close = (): void => {
      this.#windows.delete(event);
      report(window);
    };
    // Real time, whatever the node's clock: the limit protects a real terminal.
    setTimeout(close, WINDOW_MS).unref();
    return window;
  }
}

/** Messages that differ only in counters, generated ids and the actor's id have one pattern. */
function patternOf(message: string, actorId: string): string {
  const wordsOfId = new Set(actorId.match(WORD));
  return message.replaceAll(WORD, (word) => (/\d/.test(word) || wordsOfId.has(word) ? "#" : word));
}

function reportRepeats(): void {
  for (const window of unreported) report(window);
}

/** `process.exit()` skips `beforeExit`, and leaves no tick for `process.emitWarning`. */
function reportAtExit(): void {
  for (const window of unreported) {
    process.emit("warning", Object.assign(new Error(summaryOf(window)), { name: WARNING_NAME, code: window.event }));
  }
  flushNow();
}

function summaryOf({ omitted, lastOmitted }: Window): string {
  return `${omitted} more not printed (set the option logger to see all); the last: ${lastOmitted}`;
}

function report(window: Window): void {
  if (!unreported.has(window)) return;
  const message = summaryOf(window);
  resetCount(window);
  process.emitWarning(message, { type: WARNING_NAME, code: window.event });
}

function resetCount(window: Window): void {
  window.omitted = 0;
  unreported.delete(window);
  if (unreported.size === 0) process.off("beforeExit", reportRepeats).off("exit", reportAtExit);
}
