/** The log of one queue, which outlives its processes and can be backed up. */
import type { LogTables } from "../../../machines/log/log-tables.js";
import { elect, type Log, type LogReader, memoryLog } from "../../../src/index.js";
import type { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import type { SimulatedHost } from "../../../src/testing/world/simulated-host.js";

function ignore(): void {}

const NO_READER: LogReader = { record: ignore, caughtUp: ignore, reset: ignore, failed: ignore };

export class Disk {
  readonly #clock: SimulatedClock;
  readonly #log: Log;
  readonly #appended: { readonly name: string; readonly record: Uint8Array }[] = [];

  constructor(clock: SimulatedClock) {
    this.#clock = clock;
    this.#log = memoryLog({ clock });
  }

  /** Returns the log for a process, which reads and writes only while it lives. */
  mountAt(host: SimulatedHost): Log {
    const { clock } = host;
    const open: Log["open"] = (name, reader) => {
      const opened = this.#log.open(name, {
        ...reader,
        record: (bytes, sequence) => clock.defer(() => reader.record(bytes, sequence)),
        caughtUp: (ageMs) => clock.defer(() => reader.caughtUp(ageMs)),
        reset: (reason) => clock.defer(() => reader.reset(reason)),
      });
      const append = (record: Uint8Array): void => {
        if (!host.isAlive) return;
        this.#appended.push({ name, record });
        opened.append(record);
      };
      const reread = (reason: string): void => opened.reread(reason);
      return { append, reread, truncate: ignore, check: ignore, close: () => opened.close() };
    };
    return { ...this.#log, silenceMs: 1_000, open };
  }

  backUp(): Disk {
    const backup = new Disk(this.#clock);
    for (const entry of this.#appended) {
      const opened = backup.#log.open(entry.name, NO_READER);
      opened.append(entry.record);
      void opened.close();
      backup.#appended.push(entry);
    }
    return backup;
  }

  /** Returns each row of a backup as `TABLE: KEY`. `name` is the path of the root. */
  async rows(name: string, reader: SimulatedHost): Promise<readonly string[]> {
    const { clock, random } = reader;
    for await (const term of elect(name, { log: this.backUp().mountAt(reader), clock, random })) {
      const rows = await term.decide((tables) => ({ result: [...(tables as LogTables).before(Infinity)] }));
      return rows.map(({ table, key }) => `${table}: ${key}`);
    }
    throw new Error(`the log of ${name} elects nobody`);
  }
}
