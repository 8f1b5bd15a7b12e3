/** A member's side of a backup over the transport: it takes the backup in memory, and hands it out in chunks. */
import { atMost } from "../../../base/async/sleep.js";
import { RequestRefusedError } from "../../../base/errors.js";
import { takeBackup, unknownLog } from "../../backup/backup.js";
import type { Pieces } from "../../backup/pieces.js";
import { beginOperation } from "../../backup/progress.js";
import type { Log } from "../../log.js";
import { Errand } from "../errand.js";
import type { BackupChunk, BackupRequest } from "../operator.js";
import type { RaftMember } from "../raft-member.js";

/** Each backup in progress is a copy of a log in memory. */
const BACKUPS_MAX = 4;
/** A backup is dropped when its operator has not asked for this long, in milliseconds. */
const IDLE_MS = 30_000;
/** While the backup is being taken, a request is answered without data after this long, in milliseconds. */
const PENDING_MS = 1_000;
const CHUNK_BYTES_MAX = 262_144;

interface Transfer {
  readonly bytes: Promise<Pieces>;
  readonly stop: AbortController;
  timer: object | null;
  /** True once the last chunk was sent. It is kept in case that answer is lost, unless its place is needed. */
  isSent: boolean;
}

export class BackupSource {
  readonly #member: RaftMember;
  readonly #log: Log;
  readonly #transfers = new Map<string, Transfer>();

  constructor(member: RaftMember, log: Log) {
    this.#member = member;
    this.#log = log;
  }

  /** Requests may be repeated. Returns null while the backup is being taken. */
  async read(request: BackupRequest): Promise<BackupChunk | null> {
    const { clock, recordBytesMax } = this.#member.options;
    const { id, offset } = request;
    const transfer = this.#transfers.get(id) ?? this.#begin(request);
    if (transfer.timer !== null) clock.clearTimeout(transfer.timer);
    transfer.timer = clock.setTimeout(() => this.#drop(id), IDLE_MS);
    const bytes = await atMost(clock, PENDING_MS, transfer.bytes).catch((error: unknown) => {
      this.#drop(id);
      throw error;
    });
    if (bytes === undefined) return null;
    const end = offset + Math.min(CHUNK_BYTES_MAX, recordBytesMax >> 1);
    transfer.isSent = end >= bytes.length;
    const chunk = Buffer.concat([...bytes.range(offset, end)]);
    return { base64: chunk.toString("base64"), totalBytes: bytes.length };
  }

  close(): void {
    for (const id of this.#transfers.keys()) this.#drop(id);
  }

  #begin({ id, log, offset }: BackupRequest): Transfer {
    for (const [each, { isSent }] of this.#transfers) if (isSent) this.#drop(each);
    if (offset !== 0 || this.#transfers.size >= BACKUPS_MAX) {
      const why = offset === 0 ? `is already sending ${BACKUPS_MAX} backups` : "no longer has the backup that it began";
      const message = `Raft member ${this.#member.options.member} ${why}; run the backup again`;
      throw new RequestRefusedError({ code: "BACKUP_UNAVAILABLE", message });
    }
    const stop = new AbortController();
    const transfer = { bytes: this.#take(log, stop.signal), stop, timer: null, isSent: false };
    this.#transfers.set(id, transfer);
    return transfer;
  }

  async #take(name: string, signal: AbortSignal): Promise<Pieces> {
    const { logs } = this.#member;
    await new Errand(this.#member, { signal }).catchUp();
    // Opening an unknown log would create it, and logs are never deleted.
    if (!logs.has(name)) throw unknownLog(name, [...logs.keys()]);
    using operation = beginOperation(`the backup of the log ${name}`, { signal }, []);
    return (await takeBackup(this.#log, name, operation)).bytes;
  }

  #drop(id: string): void {
    const transfer = this.#transfers.get(id);
    if (transfer?.timer) this.#member.options.clock.clearTimeout(transfer.timer);
    transfer?.stop.abort();
    this.#transfers.delete(id);
  }
}
