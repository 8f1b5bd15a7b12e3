/** The faults of a run with `--cloud`: what is slow but alive, and what a managed database or a small pod does every day. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Faults, Target } from "./faults.js";
import type { ManagedDatabase } from "./managed-database.js";
import { between } from "./plan.js";
import { AFTERMATH_FAILOVERS } from "./service-figures.js";
import { RECOVERY_FAILOVERS } from "./rules/majority-serves.js";

/** Just under the fifth of `failoverMs` up to which no lease may be lost. */
const COMMIT_FAILOVERS = 0.19;
const OUTAGE_FAILOVERS = RECOVERY_FAILOVERS + 0.5;
const SLOW_FAILOVERS = RECOVERY_FAILOVERS + AFTERMATH_FAILOVERS;
const PASSWORD_FAILURE_MS = 3_000;
const CRASHES = 5;
/** A run of at least twice this length keeps all replicas busy for so long, once. */
const LONG_BUSY_MS = 5 * 60_000;

export function cloudFaultsOf(target: Target, database: ManagedDatabase, runMs: number): Faults {
  const { plan, fleet } = target;
  const slowMs = SLOW_FAILOVERS * plan.failoverMs;
  const outageMs = OUTAGE_FAILOVERS * plan.failoverMs;
  const busyTimesMs = runMs >= 2 * LONG_BUSY_MS ? [LONG_BUSY_MS] : [];
  const observeFor = (forMs: number, victim?: string): Promise<void> => observe(target, () => sleep(forMs), victim);
  const observeRecovery = (): Promise<void> => observe(target, () => fleet.askAll("probe", 2 * outageMs));
  return {
    laggingRoot: async () => {
      const root = fleet.find("root");
      await fleet.ask(root, "lag");
      await observeFor(slowMs, root);
      await fleet.ask(root, "stopLag");
    },
    busyReplicas: async () => {
      await fleet.askAll("lagSlightly");
      await observeFor(busyTimesMs.pop() ?? slowMs);
      await fleet.askAll("stopLag");
    },
    slowCommits: () => database.delayCommits(COMMIT_FAILOVERS * plan.failoverMs, () => observeFor(slowMs)),
    rejectedLogins: () => database.rejectLogins(outageMs).then(observeRecovery),
    unansweredLogins: () => database.ignoreLogins(outageMs, observeRecovery),
    silentFailover: () => database.failOverSilently(() => observeFor(outageMs)),
    crashLoop: () => observe(target, () => crashRepeatedly(target)),
    killRoot: async () => {
      await fleet.end(fleet.find("root"), "SIGKILL");
      await observeRecovery();
    },
    ...(plan.hasOwnPool === true && {
      failingPasswordFunction: async () => {
        await fleet.askAll("withholdPassword");
        await database.endSessions();
        await sleep(PASSWORD_FAILURE_MS);
        await fleet.askAll("providePassword");
        await observeRecovery();
      },
    }),
  };
}

/** Records the time in which the replicas that run now, except `victim`, must serve. */
async function observe({ fleet, journal }: Target, wait: () => Promise<void>, victim?: string): Promise<void> {
  const healthy = fleet.placements.map(({ id }) => id).filter((id) => id !== victim);
  journal.write({ type: "observing", healthy });
  await wait().finally(() => journal.write({ type: "observed" }));
}

/** One more pod lives just long enough to get shards, again and again. */
async function crashRepeatedly({ plan: { failoverMs }, fleet, random }: Target): Promise<void> {
  for (let crashes = 0; crashes < CRASHES; crashes++) {
    await sleep(between(random, 0, failoverMs / 2));
    const pod = await fleet.add("worker");
    await sleep(between(random, 1_000, 3_000));
    await fleet.end(pod, "SIGKILL");
  }
  await sleep((1 + AFTERMATH_FAILOVERS) * failoverMs);
}
