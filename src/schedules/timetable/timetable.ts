/** Computes the tick times of schedules. Cron expressions, time zones and daylight saving are left to croner. */
import { Cron } from "croner";
import type { Timetable } from "../../../machines/schedules/requests.js";
import { cronWarning } from "./cron-dialects.js";
import { zoneWarning } from "./time-zones.js";

export const timetable: Timetable = {
  next(timing, afterMs) {
    if ("everyMs" in timing) return (Math.floor(afterMs / timing.everyMs) + 1) * timing.everyMs;
    return cronOf(timing).nextRun(new Date(afterMs))?.getTime() ?? null;
  },
  latest(timing, untilMs) {
    if ("everyMs" in timing) return Math.floor(untilMs / timing.everyMs) * timing.everyMs;
    const nextSecond = new Date((Math.floor(untilMs / 1_000) + 1) * 1_000);
    return cronOf(timing).previousRuns(1, nextSecond)[0]?.getTime() ?? null;
  },
  warnings(timing) {
    if ("everyMs" in timing) return [];
    return [cronWarning(timing.cron), zoneWarning(timing.timeZone)].filter((warning) => warning !== null);
  },
};

/** With "no-wildcard", a list of times such as `30 2,14 * * *` also fires once on the days when the clocks change. */
function cronOf({ cron, timeZone }: { readonly cron: string; readonly timeZone: string }): Cron {
  return new Cron(cron, { timezone: timeZone, fixedTimeRule: "no-wildcard" });
}
