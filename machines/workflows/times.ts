/** Durations and points in time, as workflow definitions and handoffs write them. */
// oxlint-disable no-restricted-globals -- Date converts times here; nothing reads the clock

/** About 31 years: a workflow may wait for longer than a timer can. A timestamp given as a duration exceeds it. */
export const DURATION_MAX_MS = 1e12;

export const TIME_RULE = "a time with its offset that exists in the calendar, such as 2030-01-31T12:00:00Z";

const TIME =
  /^(\d{4}-\d\d-\d\d)T((?:[01]\d|2[0-3]):[0-5]\d)(?::([0-5]\d|60)(\.\d+)?)?(Z|[+-](?:[01]\d|2[0-3]):[0-5]\d)$/;

export function formatTime(ms: number): string {
  return new Date(ms).toISOString();
}

/**
 * Parses an RFC 3339 time, whose seconds may be left out, to milliseconds since 1970. Returns null for anything else.
 * `Date.parse` alone would read February 30 as a day in March, and a time without an offset in the local time zone.
 */
export function parseTime(text: string): number | null {
  const [, day, minute, seconds = "0", fraction = "", offset] = TIME.exec(text) ?? [];
  if (day === undefined || new Date(`${day}T00:00Z`).getUTCDate() !== Number(day.slice(-2))) return null;
  return Date.parse(`${day}T${minute}${offset}`) + Math.round(Number(seconds + fraction) * 1_000);
}
