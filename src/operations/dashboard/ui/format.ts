/** Numbers and times for people. */
import { RERUN, RETRY_CHILD_UNDO, RETRY_UNDO } from "../../../../machines/state/remedies.js";
export { spokenDuration as duration } from "../../../../machines/state/spoken-duration.js";

const NUMBER = new Intl.NumberFormat("en");

export function count(value: number): string {
  return value < 1_000 ? String(value) : NUMBER.format(value);
}

/** In the browser's time zone; with the date unless that is today, and with the year unless that is this one. */
export function time(atMs: number): string {
  const at = new Date(atMs);
  const day = at.toDateString();
  const today = new Date().toDateString();
  const date = day.endsWith(today.slice(-4)) ? day.slice(4, 11) : `${day.slice(4)} `;
  return `${day === today ? "" : date}${at.toTimeString().slice(0, 8)}`;
}

/** As `time`, with milliseconds. */
export function exactTime(atMs: number): string {
  return `${time(atMs)}.${String(Math.floor(atMs % 1_000)).padStart(3, "0")}`;
}

export function withLocalTimes(text: string): string {
  return text.replaceAll(/\d{4}-\d\d-\d\dT[\d:.]{12}Z/g, (iso) => time(Date.parse(iso)));
}

/** Services word their explanations for programmers. The page names its button in place of the method. */
export function forOperator(explanation: string): string {
  return withLocalTimes(explanation)
    .replaceAll(RETRY_CHILD_UNDO, 'press "Retry undo" for that run, and then press "Retry"')
    .replaceAll(RETRY_UNDO, 'press "Retry undo"')
    .replaceAll(RERUN, 'press "Retry"');
}
