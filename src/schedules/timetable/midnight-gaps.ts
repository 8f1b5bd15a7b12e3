/**
 * Finds the ticks that croner drops: a fixed time in a daylight saving gap that ends at midnight, as in America/Nuuk.
 * Such a tick fires at the end of the gap, like one in any other gap.
 *
 * A local time is given as the instant at which a clock in UTC shows it.
 */
import { Cron, CronPattern } from "croner";

const DAY_MS = 86_400_000;
const LAST_HOUR = 23;

const formats = new Map<string, Intl.DateTimeFormat>();

/** Returns the end of the gap if the local time that `find` gives, starting at `fromMs`, is skipped. Otherwise null. */
export function skippedTick(
  { cron, timeZone }: { readonly cron: string; readonly timeZone: string },
  fromMs: number,
  find: (cron: Cron, fromMs: number) => number | null,
): number | null {
  if (timeZone === "UTC") return null;
  const { isFixedTime, hour } = new CronPattern(cron, timeZone, { fixedTimeRule: "no-wildcard" });
  if (!isFixedTime || hour[LAST_HOUR] === 0) return null;
  const localMs = find(new Cron(cron, { timezone: "UTC" }), fromMs + offsetMs(timeZone, fromMs));
  if (localMs === null) return null;
  const midnightMs = (Math.floor(localMs / DAY_MS) + 1) * DAY_MS;
  const endMs = midnightMs - offsetMs(timeZone, midnightMs + DAY_MS);
  const gapStartMs = endMs + offsetMs(timeZone, endMs - 1);
  const endsAtMidnight = endMs + offsetMs(timeZone, endMs) === midnightMs;
  return endsAtMidnight && localMs >= gapStartMs ? endMs : null;
}

function offsetMs(timeZone: string, atMs: number): number {
  const format = formats.get(timeZone) ?? new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  formats.set(timeZone, format);
  const [, sign = "+", hours = "0", minutes = "0"] = /GMT(.)(\d+):(\d+)/.exec(format.format(atMs)) ?? [];
  return (sign === "+" ? 1 : -1) * (60 * Number(hours) + Number(minutes)) * 60_000;
}
