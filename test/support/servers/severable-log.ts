/**
 * A process's own way to logs that others share, which can be cut as if the process had been killed: it neither writes nor reads any more,
 * and nobody is told.
 *
 * In one process nobody can die alone, so that a log in memory never doubts anybody. Here somebody can: silence is judged as on a server.
 */
import type { Log, LogReader, OpenLog } from "../../../src/index.js";

export class SeverableLog implements Log {
  readonly silenceMs: number;
  readonly leaseMs: number;
  readonly recordBytesMax: number;
  readonly #log: Log;
  #isSevered = false;

  constructor(log: Log, silenceMs: number) {
    this.#log = log;
    this.silenceMs = silenceMs;
    this.leaseMs = log.leaseMs;
    this.recordBytesMax = log.recordBytesMax;
  }

  open(name: string, reader: LogReader): OpenLog {
    const unlessSevered = (act: () => void): void => (this.#isSevered ? undefined : act());
    const opened = this.#log.open(name, {
      record: (bytes, sequence) => unlessSevered(() => reader.record(bytes, sequence)),
      caughtUp: (doubtMs) => unlessSevered(() => reader.caughtUp(doubtMs)),
      reset: (reason) => unlessSevered(() => reader.reset(reason)),
      failed: (error) => unlessSevered(() => reader.failed(error)),
    });
    return {
      append: (record) => unlessSevered(() => opened.append(record)),
      truncate: (sequence, erases) => unlessSevered(() => opened.truncate(sequence, erases)),
      syncMs: opened.syncMs ?? 0,
      check: () => unlessSevered(() => opened.check()),
      reread: (reason) => unlessSevered(() => opened.reread(reason)),
      close: () => opened.close(),
    };
  }

  /** Drops everything in both directions from now on, silently. */
  sever(): void {
    this.#isSevered = true;
  }
}
