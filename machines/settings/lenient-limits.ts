/** The limits that replace the defaults of retention while the record of the application's settings is incomplete. */
import type { Tables } from "../state/log-machine.js";
import type { Progress } from "../store/ledger.js";
import type { SettingValues } from "./requests.js";

/** The keys of the alarms by which the tasks machine deletes what is past its retention. */
export const RETENTION_ALARMS: readonly string[] = ["forget", "dead", "spent", "trail"];

/** The longest retention that an option accepts: 100 years. */
export const FOREVER_MS = 100 * 365 * 86_400_000;

/** The root's memory stays bounded, so each collection may only grow by this many entries or bytes. */
const GROWTH_MAX = 100_000;
const GROWTH_BYTES_MAX = 67_108_864;

/** Returns limits that keep all that the log has now, and with a backlog all its records. `tables` are those of the whole log. */
export function lenientLimits(tables: Tables, hasBacklog: boolean): SettingValues {
  const [firstEntry = 0, nextEntry = 0] = (tables.get("tasks.trail span", "") ?? []) as readonly number[];
  const { first = 0, last = 0, pastBytes = 0 } = (tables.get("store.progress", "") ?? {}) as Partial<Progress>;
  const largeBytes = Array.from(tables.entries("tasks.large totals"), ([, bytes]) => bytes as number);
  const tasksMaxOf = (table: string): number =>
    hasBacklog ? Number.MAX_SAFE_INTEGER : tables.size(table) + GROWTH_MAX;
  return {
    "parts.services.tasks.endedMs": FOREVER_MS,
    "parts.services.tasks.endedMax": tasksMaxOf("tasks.ends"),
    "parts.services.tasks.endedBytesMax": Math.max(0, ...largeBytes) + GROWTH_BYTES_MAX,
    "parts.services.tasks.deadMs": FOREVER_MS,
    "parts.services.tasks.deadMax": tasksMaxOf("tasks.dead"),
    "parts.services.tasks.trailMs": FOREVER_MS,
    "parts.services.tasks.trailMax": nextEntry - firstEntry + GROWTH_MAX,
    "parts.services.store.historyMax": last - first + GROWTH_MAX,
    "parts.services.store.pastBytesMax": pastBytes + GROWTH_BYTES_MAX,
  };
}
