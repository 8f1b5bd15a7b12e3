/** Sets of backups: files that are only of use together, such as the logs of durable actors. */
import { InvalidOptionError, RequestRefusedError } from "../../base/errors.js";
import { flag } from "../../base/option-checks.js";
import type { BackupInfo } from "./format.js";

export interface PartialSetOptions {
  /** Accepts a set of backups that lacks files, or mixes files of different runs. What they held is lost. @default false */
  readonly partial?: boolean;
}

const NAMES_MAX = 20;

/** Checks that no log occurs twice, and that each set is whole. @throws InvalidOptionError, RequestRefusedError */
export function assertWholeSets(backups: readonly BackupInfo[], { partial = false }: PartialSetOptions = {}): void {
  const byLog = new Map(backups.map((each) => [each.log, each]));
  if (byLog.size < backups.length)
    throw new InvalidOptionError("files", backups.map(({ log }) => log).join(), "backups of different logs");
  if (flag("partial", partial)) return;
  for (const { log, set } of backups) {
    if (set === undefined) continue;
    const members = [set.index, ...(set.logs ?? [])];
    const missing = members.filter((name) => !byLog.has(name));
    if (missing.length > 0) throw incomplete(`the set of backups lacks ${listLogs(missing)}`);
    const foreign = members.filter((name) => byLog.get(name)?.set?.id !== set.id);
    if (foreign.length > 0) throw incomplete(`${log} was saved by another run of the backup than ${listLogs(foreign)}`);
  }
}

export function listLogs(names: readonly string[]): string {
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : "";
  return names.slice(0, NAMES_MAX).join(", ") + more;
}

function incomplete(problem: string): RequestRefusedError {
  const message = `${problem}; use all files of one run, or restore with --partial (in a program, partial: true)`;
  return new RequestRefusedError({ code: "BACKUP_INCOMPLETE", message });
}
