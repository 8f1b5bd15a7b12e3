/** Loads a backup into an empty log on any engine. */
import type { Succession } from "../../../machines/leases/silence-tables.js";
import { RESTORING } from "../../../machines/log/restored-state.js";
import type { Change, Tables } from "../../../machines/state/log-machine.js";
import { RequestRefusedError } from "../../base/errors.js";
import { withMethods } from "../../base/option-checks.js";
import { assertPath } from "../../tree/protocol/path.js";
import type { Log } from "../log.js";
import { loadBackup } from "./file.js";
import { type BackupInfo, countRows } from "./format.js";
import { type LogImage, type Replay, replayLog } from "./image.js";
import { beginOperation, type Operation, type ProgressOptions } from "./progress.js";
import { type ClockSkewOptions, clockSkewOf, RESTORER, restoreRecords } from "./restore-records.js";
import { Upload } from "./upload.js";

export interface RestoreOptions extends ProgressOptions, ClockSkewOptions {
  /** The engine that receives the log. It may differ from the one that the backup was taken of. */
  readonly log: Log;
  /** The name of the new log. @default the name in the backup */
  readonly name?: string;
}

/** Lets a caller check and restore what belongs to a backup, without reading the file again. */
export interface RestoreHooks {
  /** Called once for each file, before anything is written. It may reject the backup. */
  check(file: string, backup: { readonly info: BackupInfo; readonly image: LogImage }): Promise<void>;
  /** Called once, when all files and logs have passed their checks. */
  beforeWrite(): Promise<void>;
  /** Returns further changes to the state of a checked backup. The restore's term follows that of the backup. */
  readonly amend?: (info: BackupInfo, tables: Tables, term: Succession) => readonly Change[];
}

export const NO_HOOKS: RestoreHooks = { check: async () => {}, beforeWrite: async () => {} };

/** Where and how backups are restored, with the options checked. */
export interface Destination {
  readonly log: Log;
  readonly clockSkewMs: number;
  readonly operation: Operation;
}

/** Loads a backup into an empty log. `entry-points.ts` has the details. */
export function restoreLog(file: string, options: RestoreOptions): Promise<BackupInfo> {
  return restoreLogWith(NO_HOOKS, file, options);
}

export async function restoreLogWith(hooks: RestoreHooks, file: string, options: RestoreOptions): Promise<BackupInfo> {
  using operation = beginOperation("the restore of a backup", options, ["log", "name", "clockSkewMs"]);
  const log = withMethods("log", options.log, ["open"]);
  const clockSkewMs = clockSkewOf(options);
  if (options.name !== undefined) assertPath("name", options.name);
  const loaded = await loadBackup(file, operation);
  await hooks.check(file, loaded);
  await restoreImage(options.name ?? loaded.info.log, loaded, { log, clockSkewMs, operation }, hooks);
  return loaded.info;
}

/** Restores one log, unless an earlier run has done so. @throws RequestRefusedError, PayloadTooLargeError */
export async function restoreImage(
  name: string,
  { info, image }: { readonly info: BackupInfo; readonly image: LogImage },
  { log, clockSkewMs, operation }: Destination,
  hooks = NO_HOOKS,
): Promise<void> {
  const found = await replayLog(log, name, operation);
  const state = stateOf(found, info, clockSkewMs);
  if (state === "restored") return await hooks.beforeWrite();
  if (state !== "empty") throw notEmpty(name, state);
  const signature = signatureOf(info, clockSkewMs);
  const target = { place: found.place, recordBytesMax: log.recordBytesMax, clockSkewMs, signature };
  const amend = (term: number): readonly Change[] =>
    hooks.amend?.(info, image.tables, { number: term, follows: image.position.term }) ?? [];
  const records = restoreRecords(image, { ...target, amend });
  await hooks.beforeWrite();
  await new Upload(name, records, operation).run(log);
}

/**
 * Classifies the target of a restore. What an interrupted restore has left counts as empty; a leader that has not written
 * anything yet does not. A log is `restored` if the same restore has completed it, and no process has led it since.
 */
export function stateOf(
  { place, lastLeader, replica: { tables } }: Replay,
  info: BackupInfo,
  clockSkewMs: number,
): "empty" | "restored" | "holds data" | "has a leader" {
  if (countRows(tables) > tables.size(RESTORING))
    return lastLeader.startsWith(signatureOf(info, clockSkewMs)) ? "restored" : "holds data";
  const wasInterrupted = place.holder.startsWith(RESTORER) || tables.size(RESTORING) > 0;
  return place.holder === "" || wasInterrupted ? "empty" : "has a leader";
}

export function notEmpty(name: string, why: string, advice = ""): RequestRefusedError {
  const message = `the log ${name} ${why}, so nothing was restored; restore into a new folder, stream or tree${advice}`;
  return new RequestRefusedError({ code: "LOG_NOT_EMPTY", message });
}

export function signatureOf({ checksum }: BackupInfo, clockSkewMs: number): string {
  return `${RESTORER}${checksum.slice(0, 16)}:${clockSkewMs}:`;
}
