/** Reads a log without writing to it, and keeps its state at one position. */
import type { LogTables } from "../../../machines/log/log-tables.js";
import { BEGINNING, follow, type Place, placeBefore, weigh } from "../../../machines/log/record.js";
import type { LogPosition } from "../../../machines/log/restored-state.js";
import type { Deadline } from "../../base/async/deadline.js";
import { LogDamagedError, LogTooNewError } from "../../base/errors.js";
import type { Log } from "../log.js";
import { decodeRecord } from "../record-codec.js";
import { Replica } from "../replica.js";

/** A log's whole state at one position. */
export interface LogImage {
  readonly name: string;
  readonly position: LogPosition;
  /** When the state was read, in milliseconds since 1970. */
  readonly createdAtMs: number;
  readonly tables: LogTables;
}

/** Applies a log's records by the same rules as a candidate. Call `read` for each record, then `image`. */
export class Replay {
  readonly replica = new Replica();
  place: Place = BEGINNING;
  /** The writer of the latest claim that was read, even if it has resigned since. */
  lastLeader = "";
  readonly #name: string;
  #hasBegun = false;

  constructor(name: string) {
    this.#name = name;
  }

  /** @throws LogTooNewError */
  read(bytes: Uint8Array): void {
    const decoded = decodeRecord(bytes);
    if (decoded === null) return;
    if ("format" in decoded) throw new LogTooNewError(this.#name, "records", decoded.format);
    const { record, content } = decoded;
    if (!this.#hasBegun && record.kind === "write" && content?.snapshot?.step === "first") {
      this.place = placeBefore(record);
      this.replica.expectSnapshot();
    } else if (!this.#hasBegun && !this.replica.isWhole) return;
    this.#hasBegun = true;
    if (record.kind === "ask" || weigh(this.place, record) !== "counts") return;
    this.place = follow(this.place, record);
    if (content !== null) this.replica.apply(content, this.place.index);
    if (record.kind !== "lead") return;
    this.lastLeader = record.by;
    this.replica.dropPieces();
  }

  /** @throws LogDamagedError */
  image(createdAtMs: number): LogImage {
    if (!this.replica.isWhole) throw new LogDamagedError(this.#name);
    const { index, term, token, wallMs } = this.place;
    const position = { index, term, token, wallMs };
    return { name: this.#name, position, createdAtMs: Math.floor(createdAtMs), tables: this.replica.tables };
  }
}

/**
 * Reads a log up to its present end, which includes every write that was acknowledged before the call.
 * `onRead` receives the number of bytes read so far.
 */
export async function replayLog(
  log: Log,
  name: string,
  { deadline, onRead }: { readonly deadline: Deadline; readonly onRead?: (bytes: number) => void },
): Promise<Replay> {
  let replay = new Replay(name);
  let bytesRead = 0;
  let isDone = false;
  let finish!: (replay: Replay) => void;
  const finished = new Promise<Replay>((resolve) => (finish = resolve));
  const fail = (error: unknown): void => (isDone ? undefined : deadline.end(error));
  const open = log.open(name, {
    record: (bytes) => {
      if (isDone) return;
      try {
        replay.read(bytes);
        onRead?.((bytesRead += bytes.length));
      } catch (error) {
        fail(error);
      }
    },
    shortened: () => (isDone ? undefined : replay.replica.expectSnapshot()),
    reset: () => void (replay = new Replay(name)),
    failed: fail,
    caughtUp: () => {
      if (!replay.replica.isWhole) return open.incomplete ? open.incomplete() : fail(new LogDamagedError(name));
      isDone = true;
      finish(replay);
    },
  });
  try {
    return await deadline.race(finished);
  } finally {
    isDone = true;
    await open.close();
  }
}
