/**
 * Decides whether a member's disk has room for housekeeping. A snapshot is an ordinary write, so one that does not fit
 * would end the member. It waits instead, and a warning says so.
 */
import type { Clock } from "../../../base/time/clock.js";
import { isBlocked } from "../../backup/blocked-file.js";
import type { Whose } from "../failures.js";
import type { Disk } from "./disk.js";

export interface DiskRoomPort {
  readonly disk: Disk;
  readonly options: Whose & { readonly clock: Clock; readonly onWarning: (warning: Error) => void };
  readonly wal: { readonly length: number };
}

/** The shortest time between two warnings. */
const WARNING_MS = 600_000;

export class DiskRoom {
  readonly #port: DiskRoomPort;
  #warnedAtMs = -Infinity;

  constructor(port: DiskRoomPort) {
    this.#port = port;
  }

  /** A snapshot leaves as much room as it takes. All logs may erase at once, and the file is then copied. */
  hasRoomForSnapshot(bytes: number, erases: boolean): boolean {
    const { disk, wal } = this.#port;
    const neededBytes = bytes + (erases ? wal.length : bytes);
    const freeBytes = disk.freeBytes?.() ?? Infinity;
    if (freeBytes >= neededBytes) return true;
    this.warn(`its disk has ${freeBytes} bytes free, and a second copy needs ${Math.ceil(neededBytes)}`);
    return false;
  }

  warn(reason: string, cause?: unknown): void {
    const { clock, dir, onWarning } = this.#port.options;
    if (clock.now() - this.#warnedAtMs < WARNING_MS) return;
    this.#warnedAtMs = clock.now();
    const remedy = isBlocked(cause)
      ? "check the folder's permissions, and exclude it from virus scanners and programs that keep its files open"
      : "free some space soon";
    const message = `the erasure of deleted data and the compaction of ${dir} are postponed: ${reason}; writes go on, but ${remedy}`;
    onWarning(new Error(message, { cause }));
  }
}
