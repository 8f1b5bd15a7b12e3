/**
 * Restores several backups together, on any engine.
 *
 * RS4. Nothing is written before all files and all targets have been checked. Every empty target is then marked as
 *      incomplete before the first one gets data, so no host mistakes a log that is still to come for an empty one.
 * RS5. The index of a set is marked first and restored last. Hosts read it first, so none starts on a part of the set.
 */
import { BEGINNING, type Place } from "../../../machines/log/record.js";
import { InvalidOptionError, RequestRefusedError } from "../../base/errors.js";
import { list, withMethods } from "../../base/option-checks.js";
import { loadBackup } from "./file.js";
import type { BackupInfo } from "./format.js";
import { replayLog } from "./image.js";
import { beginOperation } from "./progress.js";
import { clockSkewOf, markRecords, restoreRecords } from "./restore-records.js";
import {
  type Destination,
  NO_HOOKS,
  notEmpty,
  type RestoreHooks,
  restoreImage,
  type RestoreOptions,
  signatureOf,
  stateOf,
} from "./restore.js";
import { assertWholeSets, listLogs, type PartialSetOptions } from "./sets.js";
import { Upload } from "./upload.js";

export interface RestoreLogsOptions extends Omit<RestoreOptions, "name">, PartialSetOptions {}

interface Source {
  readonly file: string;
  readonly info: BackupInfo;
}

/** Loads each backup into the empty log of its name. `entry-points.ts` has the details. */
export function restoreLogs(files: readonly string[], options: RestoreLogsOptions): Promise<BackupInfo[]> {
  return restoreLogsWith(NO_HOOKS, files, options);
}

export async function restoreLogsWith(
  hooks: RestoreHooks,
  files: readonly string[],
  options: RestoreLogsOptions,
): Promise<BackupInfo[]> {
  using operation = beginOperation("the restore of the backups", options, ["log", "clockSkewMs", "partial"]);
  const destination = { log: withMethods("log", options.log, ["open"]), clockSkewMs: clockSkewOf(options), operation };
  if (list("files", files).length === 0) throw new InvalidOptionError("files", files, "at least one path");
  const sources = await checkFiles(files, destination, hooks);
  const backups = sources.map(({ info }) => info);
  assertWholeSets(backups, options);
  const ordered = sources.toSorted((one, other) => rankOf(one.info) - rankOf(other.info)); // RS5
  const pending = await checkTargets(ordered, destination);
  await hooks.beforeWrite();
  // The restore of a single log begins with its mark anyway.
  for (const { info, place } of files.length > 1 ? pending.toReversed() : [])
    await new Upload(info.log, markRecords(place), operation).run(destination.log); // RS4
  for (const { file, info } of pending) {
    const loaded = await loadBackup(file, operation);
    if (loaded.info.checksum !== info.checksum) throw changed(file);
    await restoreImage(info.log, loaded, destination, { ...hooks, beforeWrite: async () => {} });
  }
  return backups;
}

/** Keeps no rows, so that one backup at a time is in memory. @throws PayloadTooLargeError */
async function checkFiles(
  files: readonly string[],
  { log, clockSkewMs, operation }: Destination,
  hooks: RestoreHooks,
): Promise<Source[]> {
  const sources: Source[] = [];
  for (const file of files) {
    const { info, image } = await loadBackup(file, operation);
    const signature = signatureOf(info, clockSkewMs);
    restoreRecords(image, { place: BEGINNING, recordBytesMax: log.recordBytesMax, clockSkewMs, signature });
    await hooks.check(file, { info, image });
    sources.push({ file, info });
  }
  return sources;
}

/** Returns the backups that are still to be restored, with the end of each one's log. */
async function checkTargets(
  sources: readonly Source[],
  { log, clockSkewMs, operation }: Destination,
): Promise<(Source & { readonly place: Place })[]> {
  const pending: (Source & { readonly place: Place })[] = [];
  let taken: { readonly name: string; readonly state: "holds data" | "has a leader" } | undefined;
  for (const source of sources) {
    const name = source.info.log;
    const found = await replayLog(log, name, operation);
    const state = stateOf(found, source.info, clockSkewMs);
    if (state === "empty") pending.push({ ...source, place: found.place });
    else if (state !== "restored") taken ??= { name, state };
  }
  if (taken === undefined) return pending;
  const names = listLogs(pending.map(({ info }) => info.log));
  const rest = `, or leave out the files that an earlier run has restored. Still to restore: ${names}`;
  throw notEmpty(taken.name, taken.state, names === "" ? "" : rest);
}

/** A log outside any set can be used as soon as it is restored, so it comes as late as possible. */
function rankOf({ log, set }: BackupInfo): number {
  if (set === undefined) return 1;
  return set.index === log ? 2 : 0;
}

function changed(file: string): RequestRefusedError {
  const message = `${file} was replaced during the restore; restore again from a copy that no backup writes to`;
  return new RequestRefusedError({ code: "RESTORE_INCOMPLETE", message });
}
