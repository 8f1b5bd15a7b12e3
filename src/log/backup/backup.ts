/** Takes a backup of a running log on any engine. */
import { RESTORING } from "../../../machines/log/restored-state.js";
import { RequestRefusedError } from "../../base/errors.js";
import { withMethods } from "../../base/option-checks.js";
import { assertPath } from "../../tree/protocol/path.js";
import { realClock } from "../../base/time/real-clock.js";
import type { Log } from "../log.js";
import { type BackupFileOptions, saveBackup } from "./file.js";
import { type BackupInfo, encodeBackup, type EncodedBackup } from "./format.js";
import { type LogImage, replayLog } from "./image.js";
import { beginOperation, type Operation } from "./progress.js";

export interface BackupOptions extends BackupFileOptions {
  /** The engine that keeps the log. */
  readonly log: Log;
}

/** Writes a copy of a log to a file. `entry-points.ts` has the details. */
export async function backupLog(name: string, options: BackupOptions): Promise<BackupInfo> {
  assertPath("name", name);
  using operation = beginOperation(`the backup of the log ${name}`, options, ["log", "file", "overwrite"]);
  const log = withMethods("log", options.log, ["open"]);
  return await saveBackup(options, operation, () => takeBackup(log, name, operation));
}

export async function takeBackup(log: Log, name: string, { deadline, report }: Operation): Promise<EncodedBackup> {
  const onRead = (bytes: number): void => report({ phase: "reading", bytes, totalBytes: null });
  const replay = await replayLog(log, name, { deadline, onRead });
  return encodeBackup(worthSaving(replay.image(realClock.wallNow())), deadline.signal);
}

/** Rejects a log whose backup would look good but restore nothing. @throws RequestRefusedError */
export function worthSaving(image: LogImage): LogImage {
  if (image.position.index === 0) throw unknownLog(image.name);
  if (image.tables.size(RESTORING) === 0) return image;
  const message = `a restore into the log ${image.name} has not finished; let it finish, or run it again`;
  throw new RequestRefusedError({ code: "RESTORE_INCOMPLETE", message });
}

export function unknownLog(name: string, known?: readonly string[]): RequestRefusedError {
  const hint = known?.length ? `the logs here are ${known.slice(0, 20).join(", ")}` : "check its name and its engine";
  return new RequestRefusedError({ code: "UNKNOWN_LOG", message: `nothing was written to a log ${name}; ${hint}` });
}
