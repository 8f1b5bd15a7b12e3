/** The users' own work in a simulated process: handlers, steps and promises that take time, and book that they ran. */
import type { Clock } from "../../../src/index.js";
import type { Books } from "./books.js";
import type { Library } from "./library.js";
import { type Change, LOAD_MS, type Program, START_MS } from "./program.js";

/** What the code of one process has. */
export interface Process {
  readonly name: string;
  readonly api: Library;
  readonly program: Program;
  readonly books: Books;
  readonly clock: Clock;
  /** The change that its release has. The old release has none. */
  readonly change: Change;
}

export interface Work {
  readonly mark: string;
  readonly workMs: number;
}

/** Resolves after `ms`, or when the signal aborts. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    clock.setTimeout(resolve, ms);
    signal?.addEventListener("abort", () => resolve());
  });
}

/** Books the start and the end of work that obeys its signal. */
export async function work(process: Process, name: string, forMs: number, signal: AbortSignal): Promise<void> {
  const { books, clock } = process;
  books.note(`${process.name} begins ${name}`);
  books.count("work-once", `starts of ${name}`);
  await books.alone(name, () => sleep(clock, forMs, signal));
  signal.throwIfAborted();
  books.count("work-once", `ends of ${name}`);
}

/** Runs until its signal aborts, and then cleans up. Its successor must wait for that. */
export function workUntilAborted(process: Process, name: string, signal: AbortSignal): Promise<void> {
  const { books, clock, program } = process;
  return books.alone(name, async () => {
    books.note(`${process.name} begins ${name}`);
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    await sleep(clock, program.cleanUpMs);
    books.note(`${process.name} ends ${name}`);
  });
}

/** Books the ticks that were due during the load, because the runs differ in their length. */
export function bookTick({ books, clock }: Process, dateMs: number): void {
  const dueMs = Math.round(dateMs - clock.wallNow() + clock.now());
  if (dueMs > START_MS && dueMs <= START_MS + LOAD_MS) books.count("work-once", `starts of the tick at ${dueMs} ms`);
}
