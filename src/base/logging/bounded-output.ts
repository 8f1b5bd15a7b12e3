/**
 * Writes lines through `process.stdout` or `process.stderr`, which keeps their order with the program's other output. A
 * slow reader holds up nothing: lines wait for it within a bound, and beyond that they are dropped and counted.
 */
import { hostname } from "node:os";
import { ignoreErrors, type StandardStream } from "../stream-handles.js";
import { beforeExitFlush, flushAtExit, flushIfExiting } from "./exit-flush.js";

export type StreamName = "stdout" | "stderr";

const UNWRITTEN_BYTES_MAX = 16 * 2 ** 20;
const PINO_WARN = 40;
const DROPPED_EVENT = "log.dropped";

const outputs = new Map<StreamName, BoundedOutput>();

/** Whether so much output waits for the stream's reader that no log line may be added. */
export function isBackedUp(stream: StandardStream): boolean {
  return stream.writableLength >= UNWRITTEN_BYTES_MAX;
}

export function outputTo(name: StreamName): BoundedOutput {
  const output = outputs.get(name) ?? new BoundedOutput(name);
  outputs.set(name, output);
  return output;
}

export class BoundedOutput {
  readonly #name: StreamName;
  #droppedCount = 0;

  constructor(name: StreamName) {
    this.#name = name;
    flushAtExit(process[name]);
    beforeExitFlush(() => this.#reportDropped());
  }

  write(line: string | Uint8Array): void {
    const stream = process[this.#name];
    // Dropping lasts until all that waits is written, so that one line reports one gap.
    if (this.#droppedCount === 0 && !isBackedUp(stream)) return this.#pass(line);
    if (this.#droppedCount === 0) stream.once("drain", () => this.#reportDropped());
    this.#droppedCount += 1;
  }

  #pass(line: string | Uint8Array): void {
    const stream = process[this.#name];
    // The stream counts a waiting string in characters, and the bound is in bytes. A replaced `write` may expect strings.
    const needsBytes = typeof line === "string" && stream.writableLength > 0 && !Object.hasOwn(stream, "write");
    stream.write(needsBytes ? Buffer.from(line) : line, (error) => {
      if (error) ignoreErrors(stream);
    });
    flushIfExiting();
  }

  #reportDropped(): void {
    const count = this.#droppedCount;
    if (count === 0) return;
    this.#droppedCount = 0;
    const msg = `${count} log lines were dropped, because the reader of ${this.#name} was too slow`;
    const base = { level: PINO_WARN, time: Date.now(), pid: process.pid, hostname: hostname() };
    const json = JSON.stringify({ ...base, event: DROPPED_EVENT, count, msg });
    this.#pass(this.#name === "stdout" ? `${json}\n` : `[${DROPPED_EVENT}] ${msg}\n`);
  }
}
