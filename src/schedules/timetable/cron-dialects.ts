/**
 * Cron expressions that were written for AWS or Quartz. Both require a `?` in one of the two day fields, and its
 * position tells them apart. The functions take an expression whose fields are separated by single spaces.
 */

/** The largest value of each field, from the second to the year. */
const FIELD_MAXIMA = [59, 59, 23, 31, 12, 6, 9_999];
const DAY_NAMES = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT", "SUN"];
/** A day of the week, but not the number in `#2` or `/2`. */
const DAY_NUMBER = /(?<![#/\d])[0-7](?!\d)/g;
const STEP_START = /(?<=^|[,+])(?:\d+|[a-z]{3})(?=\/)/gi;

/** Rewrites a step without an end, such as `0/15`, as `0-59/15`, the form in which it is stored. */
export function withStepRanges(cron: string): string {
  const fields = cron.split(" ");
  if (fields.length < 5 || fields.length > FIELD_MAXIMA.length) return cron;
  const maxima = fields.length === 5 ? FIELD_MAXIMA.slice(1) : FIELD_MAXIMA;
  return fields.map((field, place) => field.replace(STEP_START, (start) => toRange(start, maxima[place]))).join(" ");
}

/** Returns the expression that means here what `cron` means on AWS, or null if `cron` does not have AWS's layout. */
export function fromAws(cron: string): string | null {
  const fields = cron.split(" ");
  const [minute, hour, day, month, weekday = "", year] = fields;
  if (fields.length !== 6 || (day !== "?" && weekday !== "?")) return null;
  const five = [minute, hour, day, month, withDayNames(weekday, 1)].join(" ").replaceAll("?", "*");
  return year === "*" ? five : `0 ${five} ${year}`;
}

/** Returns both readings of an expression that AWS or Quartz reads differently, or null. */
export function cronWarning(cron: string): string | null {
  if (!cron.includes("?")) return null;
  const aws = fromAws(cron);
  if (aws === null) return quartzWarning(cron);
  const [second, minute, hour] = cron.replaceAll("?", "*").split(" ");
  const here = `second ${second}, minute ${minute}, hour ${hour}`;
  return `"${cron}" is read with seconds first (${here}), but AWS reads minute ${second}, hour ${minute}: write "${aws}" for AWS's meaning, or replace ? with * to keep this one`;
}

/** Quartz numbers the days of the week from 1 for Sunday, and has no day 0. */
function quartzWarning(cron: string): string | null {
  const fields = cron.split(" ");
  const weekday = fields[5] ?? "";
  const numbers: readonly string[] = weekday.match(DAY_NUMBER) ?? [];
  if (fields[3] !== "?" || numbers.length === 0 || numbers.includes("0")) return null;
  const [here, quartz] = [withDayNames(weekday, 0), withDayNames(weekday, 1)];
  return `the day of the week in "${cron}" is read as ${here}, but Quartz reads ${quartz}: write the names of the days`;
}

function withDayNames(weekday: string, sunday: 0 | 1): string {
  return weekday.replace(DAY_NUMBER, (number) => DAY_NAMES[Number(number) - sunday] ?? number);
}

function toRange(start: string, max = 0): string {
  return `${start}-${Number(start) > max ? start : max}`;
}
