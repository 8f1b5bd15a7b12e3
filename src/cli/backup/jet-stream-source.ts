/** `backup` on JetStream: reads one log, or all logs of a set as of one moment. */
import { setTimeout as pause } from "node:timers/promises";
import { shardLogsOf } from "../../actors/state/log/shard-list.js";
import { catalogLog } from "../../actors/state/log/names.js";
import { realClock } from "../../base/time/real-clock.js";
import { backupLog, unknownLog } from "../../log/backup/backup.js";
import type { Operation } from "../../log/backup/progress.js";
import { SameMoment } from "../../log/backup/same-moment.js";
import { JetStreamApi, type JetStreamConnection } from "../../log/jet-stream-api.js";
import { PassingFailure } from "../../log/jet-stream-failures.js";
import { jetStreamLog } from "../../log/jet-stream-log.js";
import type { Log } from "../../log/log.js";
import { assertPath } from "../../tree/protocol/path.js";
import { apiPrefixOf, type JetStreamAddress } from "../../tree/transport/jet-stream-prefix.js";
import type { Transport } from "../../tree/transport/transport.js";
import type { LogSet, TakeBackup } from "./log-sets.js";

const ASK_AGAIN_MS = 250;
const ATTEMPTS_BEFORE_WARNING = 20;

export class JetStreamSource {
  readonly #transport: Transport;
  readonly #address: JetStreamAddress;
  readonly #operation: Operation;
  readonly #log: Log;

  constructor(transport: Transport, address: JetStreamAddress, operation: Operation) {
    this.#transport = transport;
    this.#address = address;
    this.#operation = operation;
    this.#log = jetStreamLog(transport, address);
  }

  readonly takeLog: TakeBackup = async (name, options) => {
    assertPath("--log", name);
    // Opening a missing log would create its stream, without the options that its root is going to ask for.
    if ((await this.endOf(name)) === 0) throw unknownLog(name);
    return await backupLog(name, { ...options, log: this.#log });
  };

  /** Reads the set, and returns a function that saves its logs as they were at one moment. */
  async readSet({ index, actors }: LogSet): Promise<TakeBackup> {
    assertPath("--log", index);
    if (actors === undefined) return this.takeLog;
    const { deadline } = this.#operation;
    const catalog = catalogLog(actors);
    await using moment = new SameMoment({ log: this.#log, endOf: (name) => this.endOf(name) }, this.#operation);
    let shards = (await this.endOf(catalog)) === 0 ? [] : await shardLogsOf(this.#log, actors, deadline);
    for (;;) {
      const log = await moment.read([...new Set([index, catalog, ...shards])]);
      // A replica may have added a kind meanwhile.
      const listed = await shardLogsOf(log, actors, deadline);
      if (listed.every((name) => shards.includes(name))) return (name, options) => backupLog(name, { ...options, log });
      shards = listed;
    }
  }

  /** Resolves to the sequence of the log's last record, or 0. It waits out a temporary failure. */
  async endOf(name: string): Promise<number> {
    const transport = this.#transport;
    const { connection } = transport as Transport & { readonly connection: JetStreamConnection };
    const apiPrefix = apiPrefixOf(this.#address);
    const api = new JetStreamApi({ name, transport, connection, apiPrefix, clock: realClock, random: Math.random });
    const { deadline } = this.#operation;
    for (let attempt = 1; ; attempt++) {
      try {
        return (await deadline.race(api.inspect()))?.last ?? 0;
      } catch (error) {
        if (!(error instanceof PassingFailure)) throw error;
        if (attempt === ATTEMPTS_BEFORE_WARNING)
          console.error(`warning: the log ${name} waits for JetStream: ${error.message}`);
      }
      await deadline.race(pause(ASK_AGAIN_MS));
    }
  }
}
