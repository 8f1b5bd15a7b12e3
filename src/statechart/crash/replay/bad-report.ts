/** The errors of a replay that says nothing about the machine. None quotes a value, which may be a customer's. */
import { InvalidOptionError, WrongStateError } from "../../../base/errors.js";
import type { CrashReport } from "../crash-report.js";

export function badReport(problem: string): InvalidOptionError {
  return new InvalidOptionError("report", undefined, "a crash report", `but ${problem}`);
}

export function cannotTell({ name }: CrashReport, why: string, cause?: unknown): WrongStateError {
  const error = new WrongStateError(`the crash of ${name} cannot be replayed: ${why}`);
  return cause === undefined ? error : Object.assign(error, { cause });
}
