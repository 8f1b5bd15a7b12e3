/** Turns the crash report that a durable actor's host has sent into a payload. That host may be faulty. */
import { REPORT_DEPTH_MAX, REPORT_LENGTH_MAX } from "../../tree/crash/crash-report.js";
import { type Payload, payload } from "./payloads.js";

/** Returns null for anything but JSON within a report's bounds. Hiding may make a report longer. */
export function crashPayload(json: unknown): Payload | null {
  if (typeof json !== "string" || json.length > REPORT_LENGTH_MAX) return null;
  try {
    const report: unknown = JSON.parse(json);
    return fitsIn(REPORT_DEPTH_MAX, report) ? payload(report, "", 3 * REPORT_LENGTH_MAX) : null;
  } catch {
    return null;
  }
}

function fitsIn(levels: number, value: unknown): boolean {
  if (typeof value !== "object" || value === null) return true;
  return levels > 0 && Object.values(value).every((part) => fitsIn(levels - 1, part));
}
