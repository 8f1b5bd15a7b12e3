/** One file of JSON lines for each process of a run. Lines are written synchronously, so that they survive a kill. */
import { openSync, readdirSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { sharedNowMs } from "./records.js";

export type Journaled<Event> = Event & {
  /** By a clock that all processes share, in milliseconds. */
  readonly atMs: number;
  readonly process: string;
};

const SUFFIX = ".journal";

export class ProcessJournal<Event extends object> {
  readonly #file: number;
  readonly #process: string;

  constructor(folder: string, process: string) {
    this.#process = process;
    this.#file = openSync(join(folder, `${process}${SUFFIX}`), "a");
  }

  write(event: Event): void {
    writeSync(this.#file, `${JSON.stringify({ ...event, atMs: sharedNowMs(), process: this.#process })}\n`);
  }
}

/** Returns the records of all processes, in the order of time. */
export function readJournals<Event>(folder: string): readonly Journaled<Event>[] {
  const files = readdirSync(folder).filter((name) => name.endsWith(SUFFIX));
  // What follows the last line break is empty, or a part of a killed process's last line.
  const lines = files.flatMap((name) => readFileSync(join(folder, name), "utf8").split("\n").slice(0, -1));
  return lines.map((line) => JSON.parse(line) as Journaled<Event>).toSorted((a, b) => a.atMs - b.atMs);
}
