/** Durations for explanations and reports. */

/** Each unit, its length, and the duration from which it is used even if it leaves a remainder. */
const UNITS = [
  ["days", 86_400_000, 172_800_000],
  ["h", 3_600_000, 7_200_000],
  ["min", 60_000, 120_000],
  ["s", 1_000, 1_000],
] as const;

/** Rounds a duration as people say it: `250 ms`, `1.5 s`, `52 s`, `1 h`, `3 days`. A negative one reads as `0 ms`. */
export function spokenDuration(ms: number): string {
  const wholeMs = Math.max(0, Math.round(ms));
  const found = UNITS.find(([, unitMs, fromMs]) => wholeMs >= fromMs || wholeMs === unitMs);
  if (found === undefined) return `${wholeMs} ms`;
  const [unit, unitMs] = found;
  const exact = wholeMs / unitMs;
  const amount = exact < 10 ? Math.round(exact * 10) / 10 : Math.round(exact);
  return amount === 1 && unit === "days" ? "1 day" : `${amount} ${unit}`;
}
