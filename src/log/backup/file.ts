/** Writes and reads backup files. A file appears under its name only when it is complete and synced. */
import { existsSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { dirname } from "node:path";
import { RequestRefusedError } from "../../base/errors.js";
import { codeOf } from "../../base/mishaps.js";
import { flag } from "../../base/option-checks.js";
import { writeAtomically } from "./atomic-file.js";
import { type BackupInfo, decodeBackup, type EncodedBackup } from "./format.js";
import { readPieces } from "./pieces.js";
import { beginOperation, filePath, type Operation, type ProgressOptions } from "./progress.js";

export interface BackupFileOptions extends ProgressOptions {
  /** The file to write. Missing folders are created, and only its owner may read it. */
  readonly file: string;
  /** Replaces an existing file, once the new backup is complete. @default false */
  readonly overwrite?: boolean;
}

/** Checks the target, takes a backup with `take`, and writes it. @throws InvalidOptionError, RequestRefusedError */
export async function saveBackup(
  { file, overwrite = false }: BackupFileOptions,
  { deadline, report }: Operation,
  take: () => Promise<EncodedBackup>,
): Promise<BackupInfo> {
  assertReplaceable(file, overwrite);
  const { info, bytes } = await take();
  deadline.signal.throwIfAborted();
  assertReplaceable(file, overwrite);
  report({ phase: "writing", bytes: 0, totalBytes: bytes.length });
  await mkdir(dirname(file), { recursive: true });
  await writeAtomically(file, bytes.range(), { mode: 0o600 });
  report({ phase: "writing", bytes: bytes.length, totalBytes: bytes.length });
  return info;
}

/** @throws InvalidOptionError, RequestRefusedError */
export function assertReplaceable(file: string, overwrite: boolean): void {
  if (!existsSync(filePath("file", file)) || flag("overwrite", overwrite)) return;
  const message = `${file} exists; choose another name, or pass --overwrite (in a program, overwrite: true)`;
  throw new RequestRefusedError({ code: "BACKUP_EXISTS", message });
}

export function unreadable(path: string, error: unknown): RequestRefusedError {
  const message = `the backup ${path} cannot be read: ${codeOf(error)}`;
  return new RequestRefusedError({ code: "BACKUP_UNREADABLE", message });
}

/** Reads and checks a whole backup. @throws InvalidOptionError, RequestRefusedError */
export async function loadBackup(
  file: string,
  { deadline, report }: Operation,
): Promise<ReturnType<typeof decodeBackup>> {
  const reading = readPieces(filePath("file", file)).catch((error: unknown) => Promise.reject(unreadable(file, error)));
  const bytes = await deadline.race(reading);
  report({ phase: "reading", bytes: bytes.length, totalBytes: bytes.length });
  return decodeBackup(bytes, file);
}

/** Checks a backup file. `entry-points.ts` has the details. */
export async function verifyBackup(file: string, options: ProgressOptions = {}): Promise<BackupInfo> {
  using operation = beginOperation("the check of a backup", options, []);
  return (await loadBackup(file, operation)).info;
}
