/**
 * Tells a host of 0.3.0 from an older one, so that no client works under a host that would ignore parts of its requests.
 * Neither names its release, but only 0.3.0 counts the schedules of a filtered list.
 */
import { type ScheduleRequest, SCHEDULES } from "../../../machines/schedules/requests.js";
import { codeOf, propertyOf, textOf } from "../../base/mishaps.js";
import type { Reads } from "./reads.js";

const PROBE: ScheduleRequest = { type: "schedule.list", prefix: "", after: "", limit: 0, only: "paused" };

/** Call it for a host that has named no release. A host whose `authorize` forbids reads is taken for 0.3.0. */
export async function isHostTooOld(reads: Reads, signal: AbortSignal): Promise<boolean> {
  try {
    const outcome = await reads.ask({ service: SCHEDULES, request: PROBE }, signal);
    return outcome.status === "answered" && propertyOf(outcome.answer, "total") === undefined;
  } catch (error) {
    if (codeOf(error) === "FORBIDDEN") return false;
    if (textOf(error).includes(`this host has no ${SCHEDULES}`)) return true;
    throw error;
  }
}
