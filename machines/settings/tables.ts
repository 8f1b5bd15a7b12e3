/** The stored rows of the settings machine: the running replicas, the schedules that each lists, and the recorded values. */
import { type ListingMode, SCHEDULES, type ScheduleSpec } from "../schedules/requests.js";
import { Draft } from "../state/draft.js";
import type { LinkedFacts, PeerOutcome } from "../state/linked-machine.js";
import type { Tables } from "../state/log-machine.js";
import type { Declarations, ReplicaClaim, SettingsNotice, SettingValues } from "./requests.js";

export interface ReplicaRow extends Pick<ReplicaClaim, "values" | "rootOptions"> {
  /** Null while an alarm is set that drops the replica. */
  readonly lease: string | null;
  readonly startedAtMs: number;
  /** Missing in a row of release 0.2.0. */
  readonly declarations?: Declarations;
}

export interface RunningReplica extends ReplicaRow {
  readonly path: string;
}

export interface ApplicationRow {
  readonly values: SettingValues;
  /** Missing in a row of release 0.2.0. */
  readonly declarations?: Declarations;
  readonly isIncomplete: boolean;
  /** The path of the replica that the root runs in. */
  readonly root: string;
}

export interface Listing {
  readonly replica: RunningReplica;
  readonly spec: ScheduleSpec;
}

/** The application, as far as the machine must know it. */
export interface SettingsScope {
  /** The path below which the replicas are. */
  readonly pool: string;
  /** Returns what remains of recorded values if no running replica gives them (AS2). */
  remainderOf(values: SettingValues): SettingValues;
}

export class SettingsTables extends Draft<SettingsNotice> {
  readonly scope: SettingsScope;

  constructor(stored: Tables, scope: SettingsScope) {
    super(stored);
    this.scope = scope;
  }

  /** Undefined until a root has recorded settings. */
  get application(): ApplicationRow | undefined {
    return this.get("application", "") as ApplicationRow | undefined;
  }

  replica(path: string): ReplicaRow | undefined {
    return this.get("replicas", path) as ReplicaRow | undefined;
  }

  /** The replica that started last comes first. */
  replicas(): readonly RunningReplica[] {
    const all = Array.from(this.entries("replicas"), ([path, row]) => ({ ...(row as ReplicaRow), path }));
    return all.toSorted((one, other) => other.startedAtMs - one.startedAtMs || (one.path < other.path ? -1 : 1));
  }

  scheduleNames(path: string): readonly string[] {
    return Array.from(this.entries(schedulesOf(path)), ([name]) => name);
  }

  /** Those of `replicas` that list the schedule, in the same order. */
  listings(name: string, replicas: readonly RunningReplica[]): readonly Listing[] {
    return replicas.flatMap((replica) => {
      const spec = this.get(schedulesOf(replica.path), name) as ScheduleSpec | undefined;
      return spec === undefined ? [] : [{ replica, spec }];
    });
  }
}

/** The table of the schedules that a replica lists. */
export function schedulesOf(path: string): string {
  return `schedules ${path}`;
}

interface ListingOptions {
  readonly mode: ListingMode;
  readonly isPaused?: boolean;
  readonly isDryRun?: boolean;
}

/** Sends a replica's declaration to the schedules machine. */
export function sendListing(
  { send }: LinkedFacts,
  name: string,
  { replica, spec }: Listing,
  { mode, isPaused = false, isDryRun = false }: ListingOptions,
): PeerOutcome {
  const request = { type: "schedule.apply", name, spec, isPaused, mode };
  return send(SCHEDULES, { request, lease: "", caller: replica.path }, isDryRun);
}
