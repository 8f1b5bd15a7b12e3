/** Rejects a declaration whose cron expression or time zone is easily misread, and so would fire at other times. */
import type { ScheduleSummary, ScheduleTiming } from "../../machines/schedules/requests.js";
import { InvalidOptionError } from "../base/errors.js";
import { zoneWarning } from "./timetable/time-zones.js";
import { timetable } from "./timetable/timetable.js";

/**
 * Allows such a timing only for a schedule that is stored with it, so that its program still starts.
 *
 * @throws InvalidOptionError
 */
export async function rejectAmbiguousTiming(
  timing: ScheduleTiming,
  readStored: () => Promise<ScheduleSummary | null>,
): Promise<void> {
  const problems = timetable.warnings(timing);
  if ("everyMs" in timing || problems.length === 0) return;
  const stored = await readStored();
  const known = stored === null ? [] : timetable.warnings(stored.timing).map((each) => each.toUpperCase());
  const problem = problems.find((each) => !known.includes(each.toUpperCase()));
  if (problem === undefined) return;
  const { cron, timeZone } = timing;
  if (problem === zoneWarning(timeZone))
    throw new InvalidOptionError("timeZone", timeZone, `an unambiguous IANA time zone (${problem})`);
  throw new InvalidOptionError("cron", cron, `an expression with one reading (${problem})`);
}
