/**
 * Decides what remains of a recorded retention that no running replica gives: the longer of the record and the default.
 *
 * The application cannot tell why the value is gone. If it was removed from the code, its deletions must stop. If its
 * replica is only away, what that replica keeps must stay.
 */
import type { SettingValues } from "../../../machines/settings/requests.js";
import { DEFAULTS as STORE } from "../../../machines/store/store.js";
import { DEFAULTS as TASKS } from "../../../machines/tasks/tasks.js";
import { WORKSTREAMS_LIMITS } from "../../../machines/workstreams/workstreams.js";
import { resolveRetention } from "../../actors/kind/actor-kind.js";
import { resolveHistory } from "../../actors/kind/history.js";
import type { Retention } from "../../workflows/state/state-manager.js";
import { STORE_RETENTION } from "../../workflows/state/store-state.js";
import { RUN_RETENTION } from "./setting-values.js";

/** Default values by name. Infinity stands for no limit. */
type Defaults = Readonly<Record<string, number>>;

/** Returns the values without those retentions, or fields of them, that delete earlier than their defaults. */
export function withoutShortRetention(values: SettingValues, isOnPostgres: boolean): SettingValues {
  const defaults = serviceDefaults(isOnPostgres);
  const entries = Object.entries(values).map(([name, value]) => {
    if (name === RUN_RETENTION) return [name, remainderOfRuns(value as Retention, isOnPostgres)] as const;
    if (/^actors\..*\.retention$/.test(name)) return [name, remainderOfActors(value as Defaults)] as const;
    const usual = /^actors\..*\.history\.keepMs$/.test(name) ? resolveHistory({}).keepMs : defaults[name];
    return [name, usual !== undefined && (value as number) < usual ? undefined : value] as const;
  });
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/** On PostgreSQL, ended tasks need no memory, so their number has no default limit. */
function serviceDefaults(isOnPostgres: boolean): Defaults {
  return {
    "parts.services.tasks.endedMs": TASKS.endedMs,
    "parts.services.tasks.endedMax": isOnPostgres ? Infinity : TASKS.endedMax,
    "parts.services.tasks.endedBytesMax": TASKS.endedBytesMax,
    "parts.services.tasks.deadMs": TASKS.deadMs,
    "parts.services.tasks.deadMax": isOnPostgres ? Infinity : TASKS.deadMax,
    "parts.services.tasks.trailMs": TASKS.trailMs,
    "parts.services.tasks.trailMax": TASKS.trailMax,
    "parts.services.store.historyMax": STORE.historyMax,
    "parts.services.store.pastBytesMax": STORE.pastBytesMax,
    "parts.services.workstreams.endedMs": WORKSTREAMS_LIMITS.endedMs,
    "parts.services.workstreams.failedMs": WORKSTREAMS_LIMITS.failedMs,
  };
}

/** No default limits a run's age. A missing field means no limit. */
function remainderOfRuns({ endedMax }: Retention, isOnPostgres: boolean): Retention | undefined {
  if (isOnPostgres) return undefined;
  if (endedMax === undefined) return {};
  return endedMax > STORE_RETENTION.endedMax ? { endedMax } : undefined;
}

/** By default, finished actors stay for ever. */
function remainderOfActors(retention: Defaults): Defaults | undefined {
  const { keysMs, deadLettersMs } = resolveRetention({});
  const defaults: Defaults = { doneMs: Infinity, keysMs, deadLettersMs };
  const longer = Object.entries(retention).filter(([field, ms]) => ms > (defaults[field] ?? 0));
  return longer.length === 0 ? undefined : Object.fromEntries(longer);
}
