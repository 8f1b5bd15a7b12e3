/** Applies a node's options to crash reports: `revealPayloads` makes them, and only `logCrashReports` logs them. */
import { ClearedJson } from "../../../base/logging/safe-fields.js";
import { type Crash, makeReport } from "../../crash/make-report.js";
import type { NodeCore } from "../core/core.js";

/** Returns the JSON of the report, or null if there is none. */
export function reportOf({ options }: NodeCore, crash: Crash): string | null {
  const report = options.revealPayloads ? makeReport(crash) : null;
  return report && JSON.stringify(report);
}

/** The field that the crash's log line gets. */
export function loggedReport({ options }: NodeCore, report: string | null): { readonly report?: ClearedJson } {
  return options.logCrashReports && report !== null ? { report: new ClearedJson(report) } : {};
}
