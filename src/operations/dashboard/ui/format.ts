/** Numbers and times for people. */
const NUMBER = new Intl.NumberFormat("en");

export function count(value: number): string {
  return value < 1_000 ? String(value) : NUMBER.format(value);
}

export function duration(ms: number): string {
  if (ms < 1_000) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 120_000) return `${(ms / 1_000).toFixed(ms < 10_000 ? 1 : 0)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  return ms < 172_800_000 ? `${Math.round(ms / 3_600_000)} h` : `${Math.round(ms / 86_400_000)} d`;
}

/** In the browser's time zone; with the date unless that is today, and with the year unless that is this one. */
export function time(atMs: number): string {
  const at = new Date(atMs);
  const day = at.toDateString();
  const today = new Date().toDateString();
  const date = day.endsWith(today.slice(-4)) ? day.slice(4, 11) : `${day.slice(4)} `;
  return `${day === today ? "" : date}${at.toTimeString().slice(0, 8)}`;
}

export function withLocalTimes(text: string): string {
  return text.replaceAll(/\d{4}-\d\d-\d\dT[\d:.]{12}Z/g, (iso) => time(Date.parse(iso)));
}
