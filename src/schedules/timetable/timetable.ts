/** Computes the tick times of schedules. Cron expressions, time zones and daylight saving are left to croner. */
import { Cron } from "croner";
import type { Timetable } from "../../../machines/schedules/requests.js";
import { cronWarning } from "./cron-dialects.js";
import { zoneWarning } from "./time-zones.js";
import { skippedTick } from "./midnight-gaps.js";

export const timetable: Timetable = {
  next(timing, afterMs) {
    if ("everyMs" in timing) return (Math.floor(afterMs / timing.everyMs) + 1) * timing.everyMs;
    return skippedTick(timing, afterMs, nextOf) ?? nextOf(cronOf(timing), afterMs);
  },
  latest(timing, untilMs) {
    if ("everyMs" in timing) return Math.floor(untilMs / timing.everyMs) * timing.everyMs;
    return skippedTick(timing, untilMs, latestOf) ?? latestOf(cronOf(timing), untilMs);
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

function nextOf(cron: Cron, afterMs: number): number | null {
  return cron.nextRun(new Date(afterMs))?.getTime() ?? null;
}

function latestOf(cron: Cron, untilMs: number): number | null {
  const nextSecond = new Date((Math.floor(untilMs / 1_000) + 1) * 1_000);
  return cron.previousRuns(1, nextSecond)[0]?.getTime() ?? null;
}
