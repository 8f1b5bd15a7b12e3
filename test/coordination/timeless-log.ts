/**
 * A log on a real server, for nodes in virtual time: that time stands still until each reader has all that was appended. So a
 * test can outlast leases without waiting, however slow the server is.
 */
import type { Log, LogReader, OpenLog } from "../../src/log/log.js";
import type { Clock } from "../../src/base/time/clock.js";

interface Reading {
  readonly name: string;
  sequence: number;
  isCaughtUp: boolean;
}

export class TimelessLog implements Log {
  readonly silenceMs: number;
  readonly leaseMs: number;
  readonly recordBytesMax: number;
  readonly #log: Log;
  readonly #clock: Clock;
  /** Records, by the name of their log. */
  readonly #appended = new Map<string, number>();
  readonly #readings = new Map<Reading, OpenLog>();

  constructor(log: Log, clock: Clock) {
    this.silenceMs = log.silenceMs;
    this.leaseMs = log.leaseMs;
    this.recordBytesMax = log.recordBytesMax;
    this.#log = log;
    this.#clock = clock;
  }

  open(name: string, reader: LogReader): OpenLog {
    const reading: Reading = { name, sequence: 0, isCaughtUp: false };
    const opened = this.#log.open(name, noting(reading, reader));
    this.#readings.set(reading, opened);
    this.#holdTime();
    return {
      append: (record) => {
        this.#appended.set(name, (this.#appended.get(name) ?? 0) + 1);
        opened.append(record);
        this.#holdTime();
      },
      truncate: (sequence) => opened.truncate(sequence),
      check: () => opened.check(),
      reread: (reason) => {
        reading.isCaughtUp = false;
        opened.reread(reason);
        this.#holdTime();
      },
      close: () => {
        this.#readings.delete(reading);
        return opened.close();
      },
    };
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#readings.values(), (opened) => opened.close()));
    this.#readings.clear();
  }

  /** A simulated clock does not go on while something is due now, and lets the event loop turn meanwhile. */
  #holdTime(): void {
    const isBehind = ({ name, sequence, isCaughtUp }: Reading): boolean =>
      !isCaughtUp || sequence < (this.#appended.get(name) ?? 0);
    if ([...this.#readings.keys()].some(isBehind)) this.#clock.defer(() => this.#holdTime());
  }
}

function noting(reading: Reading, reader: LogReader): LogReader {
  return {
    record: (bytes, sequence) => reader.record(bytes, (reading.sequence = sequence)),
    caughtUp: () => {
      reading.isCaughtUp = true;
      // The server is new, so nobody holds an earlier log; and the real age of a stream would differ from run to run.
      reader.caughtUp(0);
    },
    reset: (reason) => reader.reset(reason),
    failed: (error) => reader.failed(error),
  };
}
