/**
 * Turns a saved state into the records that put it into an empty log.
 *
 * RS3. All rows are one decision, which counts only with its last record, so no reader ever sees some of them. The record
 *      before that decision marks the log as incomplete, and the decision removes the mark.
 */
import { claim, type Place } from "../../../machines/log/record.js";
import { claimForRestore, disownLeases, RESTORING } from "../../../machines/log/restored-state.js";
import type { Change } from "../../../machines/state/log-machine.js";
import { PayloadTooLargeError } from "../../base/errors.js";
import { delayOrNone } from "../../base/option-checks.js";
import { encodePayload } from "../../tree/protocol/payloads/payload.js";
import { randomId } from "../../base/time/clock.js";
import { realClock } from "../../base/time/real-clock.js";
import type { Run } from "../change-runs.js";
import { encodeRecord } from "../record-codec.js";
import { CONTINUED } from "../replica.js";
import { encodeRows } from "./format.js";
import type { LogImage } from "./image.js";

export interface ClockSkewOptions {
  /**
   * How far the clocks of the original's leaders may have been ahead of this machine's, in milliseconds. Terms and fencing
   * tokens start above that. A difference that the backup itself shows is added. @default 60_000
   */
  readonly clockSkewMs?: number;
}

export interface RestoreRecords {
  /** The writer's id. */
  readonly by: string;
  readonly term: number;
  /** The index of the record that these follow. */
  readonly after: number;
  /** A claim, the writes, and a resignation. */
  readonly records: readonly Uint8Array[];
}

/** Begins the writer id of a restore. A candidate's name cannot contain its first character. */
export const RESTORER = "$restore:";

/** @throws InvalidOptionError */
export function clockSkewOf({ clockSkewMs = 60_000 }: ClockSkewOptions): number {
  return delayOrNone("clockSkewMs", clockSkewMs);
}

/** Disowns the leases in `image`, and returns the records that follow `place`. @throws PayloadTooLargeError */
export function restoreRecords(
  { tables, position, createdAtMs }: LogImage,
  target: {
    readonly place: Place;
    readonly recordBytesMax: number;
    readonly clockSkewMs: number;
    /** Begins the writer's id, so that a repeated restore recognizes its own work. Starts with `RESTORER`. */
    readonly signature?: string;
    /** Returns further changes to the state, given the restore's term. */
    readonly amend?: (term: number) => readonly Change[];
  },
): RestoreRecords {
  const { place, recordBytesMax, clockSkewMs, signature = RESTORER } = target;
  for (const change of disownLeases(tables)) tables.apply(change, 0);
  const by = `${signature}${randomId(Math.random, 12)}`;
  const lead = claimForRestore(place, by, { position, createdAtMs, nowMs: realClock.wallNow(), clockSkewMs });
  const { term, token, wallMs } = lead;
  for (const change of target.amend?.(term) ?? []) tables.apply(change, 0);
  const records = [encodeRecord(lead)];
  const write = (...decisions: readonly Uint8Array[]): void => {
    const after = place.index + records.length;
    const bytes = encodeRecord({ kind: "write", by, term, after, token, wallMs }, { decisions, snapshot: null });
    if (bytes.length > recordBytesMax) throw new PayloadTooLargeError(bytes.length, recordBytesMax);
    records.push(bytes);
  };
  const isIncomplete = tables.size(RESTORING) > 0;
  write(encodeRun([RESTORING, "", true]));
  for (const rows of encodeRows(tables, recordBytesMax)) write(rows, CONTINUED); // RS3
  // A recovery copies every log of a folder, also one whose own restore had not finished.
  write(encodeRun(isIncomplete ? [RESTORING, "", true] : [RESTORING, [""]]));
  records.push(encodeRecord({ kind: "resign", by, term, after: place.index + records.length, heir: "" }));
  return { by, term, after: place.index, records };
}

/** Returns the records that only mark an empty log as incomplete. */
export function markRecords(place: Place): RestoreRecords {
  const by = `${RESTORER}${randomId(Math.random, 12)}`;
  const lead = claim(place, { by, wallMs: realClock.wallNow(), termMin: 0 });
  const { term, token, wallMs, after } = lead;
  const content = { decisions: [encodeRun([RESTORING, "", true])], snapshot: null };
  const records = [
    encodeRecord(lead),
    encodeRecord({ kind: "write", by, term, after: after + 1, token, wallMs }, content),
    encodeRecord({ kind: "resign", by, term, after: after + 2, heir: "" }),
  ];
  return { by, term, after, records };
}

function encodeRun(run: Run): Uint8Array {
  return encodePayload([run], "changes");
}
