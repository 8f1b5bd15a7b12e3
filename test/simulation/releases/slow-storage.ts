/** A log that all simulated processes share, and whose commits take time or wait for the end of an outage. */
import type { Clock, Log, OpenLog } from "../../../src/index.js";

/** A memory log never suspects a process. This one must, because its processes die one by one. */
const SILENCE_MS = 5_000;

export class SlowStorage {
  commitMs = 0;
  /** No commit ends before this time. */
  downUntilMs = 0;
  readonly #records: Log;

  constructor(records: Log) {
    this.#records = records;
  }

  /** The log as the process with this clock uses it. The commits that are in flight die with the process. */
  logOf(clock: Clock): Log {
    const open: Log["open"] = (name, reader) => this.#delayed(this.#records.open(name, reader), clock);
    return { ...this.#records, silenceMs: SILENCE_MS, open };
  }

  #delayed(log: OpenLog, clock: Clock): OpenLog {
    const inFlight: Uint8Array[] = [];
    let lastEndMs = 0;
    const commitOldest = (): void => {
      const record = inFlight.shift();
      if (record !== undefined) log.append(record);
    };
    return {
      append: (record) => {
        inFlight.push(record);
        lastEndMs = Math.max(lastEndMs, Math.max(clock.now(), this.downUntilMs) + this.commitMs);
        clock.setTimeout(commitOldest, lastEndMs - clock.now());
      },
      truncate: (sequence, erases) => log.truncate(sequence, erases),
      check: () => log.check(),
      reread: (reason) => log.reread(reason),
      close: () => log.close(),
    };
  }
}
