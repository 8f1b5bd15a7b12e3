/** The faults of the application's chaos run. Each resolves when its cause is over; the run then restarts replicas. */
import { setTimeout as sleep } from "node:timers/promises";
import type { ProcessJournal } from "../process-journal.js";
import type { Fleet, Placement, Victim } from "./fleet.js";
import { type AppPlan, between, pick, type Random, type Release, RELEASES, shuffled } from "./plan.js";
import type { AppEvent } from "./records.js";
import { Database, type Storage } from "./storage.js";
import { upgradeBesideTransaction } from "./upgrade.js";

export interface Target {
  readonly plan: AppPlan;
  readonly fleet: Fleet;
  /** Null on a cluster with JetStream, of which the run takes no backup. */
  readonly storage: Storage | null;
  readonly journal: ProcessJournal<AppEvent>;
  readonly random: Random;
}

export type Faults = Readonly<Record<string, () => Promise<unknown>>>;

/** With the time that a process needs to start, a successor comes within five seconds. */
const GAP_MAX_MS = 3_000;

export function faultsOf(target: Target): Faults {
  const { fleet, storage, random } = target;
  const endAll = async (signal: NodeJS.Signals): Promise<void> => {
    await fleet.endAll(signal);
    await sleep(longMs(target));
  };
  return {
    killRoot: () => kill(target, "root"),
    freezeRoot: () => freeze(target, "root"),
    killAll: () => endAll("SIGKILL"),
    stopAll: () => endAll("SIGTERM"),
    blockEventLoop: () => fleet.askAny("block"),
    restartOne: () => fleet.end(fleet.find(pick(random, ["root", "standby"] as const)), "SIGTERM"),
    ...(storage instanceof Database && sharedFaults(target, storage)),
  };
}

/** Each deploy replaces every replica, and so also the root, in any order. */
export function deploysOf({ fleet, random }: Target): Faults {
  const deploy = async (replace: (old: Placement, release: Release) => Promise<unknown>): Promise<void> => {
    const release = pick(random, RELEASES);
    for (const old of shuffled(random, fleet.placements)) await replace(old, release);
  };
  return {
    successorsFirst: () =>
      deploy(async ({ id, role }, release) => {
        await fleet.add(role, release);
        await sleep(between(random, 0, GAP_MAX_MS));
        await fleet.end(id, "SIGTERM");
      }),
    predecessorsFirst: () =>
      deploy(async ({ id, role }, release) => {
        await fleet.end(id, "SIGTERM");
        await sleep(between(random, 0, GAP_MAX_MS));
        await fleet.add(role, release);
      }),
  };
}

function sharedFaults(target: Target, database: Database): Faults {
  const { plan, fleet, random } = target;
  const crash = (): Promise<void> => database.crash(between(random, 0, plan.failoverMs));
  return {
    rollingDeploy: () => fleet.deploy(),
    upgradeBesideTransaction: () => upgradeBesideTransaction(database.address, () => fleet.deploy()),
    rolledBackCanary: async () => {
      const canary = await fleet.add("worker");
      await sleep(between(random, 0, plan.failoverMs));
      await fleet.end(canary, pick(random, ["SIGTERM", "SIGKILL"] as const));
    },
    crashDatabase: crash,
    databaseDown: () => database.crash(longMs(target)),
    databaseReadOnly: () => database.rejectWrites(longMs(target)),
    databaseOutOfConnections: () => database.limitConnections(pick(random, [0, 2]), longMs(target)),
    databaseMoves: () => database.move(),
    crashDatabaseWhileFrozen: () =>
      Promise.all([freeze(target, "root"), sleep(random() * plan.failoverMs).then(crash)]),
    ...(plan.roles.length > 1 && {
      killStandby: () => kill(target, "standby"),
      freezeStandby: () => freeze(target, "standby"),
    }),
  };
}

/** Returns a time that outlasts every lease and most deadlines. */
function longMs({ plan: { failoverMs }, random }: Target): number {
  return between(random, 1.3 * failoverMs, 2.3 * failoverMs);
}

async function kill({ plan, fleet, random }: Target, victim: Victim): Promise<void> {
  await fleet.end(fleet.find(victim), "SIGKILL");
  await sleep(random() * plan.failoverMs);
}

/** Two of three freezes outlast the replica's leases. */
function freeze({ plan, fleet, random }: Target, victim: Victim): Promise<void> {
  return fleet.freeze(fleet.find(victim), (0.5 + 1.5 * random()) * plan.failoverMs);
}
