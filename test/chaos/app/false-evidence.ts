/** Faults in which a replica looks dead although it or its program lives, or looks alive although it is dead. */
import { setTimeout as sleep } from "node:timers/promises";
import { watchdogOf } from "../../support/watchdog.js";
import { sharedNowMs } from "../records.js";
import type { Faults, Target } from "./faults.js";
import { between } from "./plan.js";
import type { Database } from "./storage.js";

/** Long enough for a verdict on closed connections, and too short for a lease to end. A share of `failoverMs`. */
const BRIEF = 0.45;
/** How long the other replicas are frozen, so that none sees the victim's process id unused. */
const REUSE_MS = 300;

export function falseEvidenceFaults(target: Target, database: Database): Faults {
  const { plan, fleet } = target;
  return {
    endSessionsOfRoot: () => database.lockOut(fleet.find("root"), BRIEF * plan.failoverMs),
    endSessionsOfSingleton: () => database.lockOut(fleet.find("singleton"), BRIEF * plan.failoverMs),
    outageDuringElection: () => interruptElection(target, database),
    restartPooler: () => restartPooler(target, database),
    ...(process.platform === "linux" && {
      reuseProcessId: () => reuseProcessId(target, database),
      stopWatchdog: () => stopWatchdog(target),
    }),
  };
}

async function interruptElection({ plan: { failoverMs }, fleet, random }: Target, database: Database): Promise<void> {
  const crash = sleep(between(random, 300, failoverMs / 2), between(random, 0, failoverMs));
  await Promise.all([database.lockOut(fleet.find("root"), failoverMs), crash.then((downMs) => database.crash(downMs))]);
}

/** One deploy moves the replicas behind PgBouncer, and another moves them back. */
async function restartPooler({ plan, fleet, random }: Target, database: Database): Promise<void> {
  let pooler = await database.startPooler();
  try {
    await fleet.deploy(pooler.connectionString);
    await pooler[Symbol.asyncDispose]();
    await sleep(between(random, 0, BRIEF * plan.failoverMs));
    pooler = await database.startPooler();
    await fleet.askAll("probe");
    await fleet.deploy();
  } finally {
    await pooler[Symbol.asyncDispose]();
  }
}

/** The kernel chooses process ids, so the dead replica's registration gets the id of a living replica instead. */
async function reuseProcessId({ plan, fleet }: Target, database: Database): Promise<void> {
  const victim = fleet.locate("root");
  const others = fleet.placements.filter(({ id }) => id !== victim.id);
  const freezes = others.map(({ id }) => fleet.freeze(id, REUSE_MS));
  await fleet.end(victim.id, "SIGKILL");
  await database.changeProcessId(victim.pid, others[0]?.pid ?? process.pid);
  await Promise.all(freezes);
  await sleep(BRIEF * plan.failoverMs);
}

/** The replica of the singleton is killed, and its watchdog cannot end its program. */
async function stopWatchdog({ plan, fleet, journal }: Target): Promise<void> {
  const { id, pid } = fleet.locate("singleton");
  await fleet.ask(id, "startProgram");
  await fleet.ask(id, "probe");
  const watchdog = watchdogOf(pid);
  process.kill(watchdog, "SIGSTOP");
  try {
    const sinceMs = sharedNowMs();
    await fleet.end(id, "SIGKILL");
    await sleep(BRIEF * plan.failoverMs);
    journal.write({ type: "programOutlived", replica: id, sinceMs });
  } finally {
    process.kill(watchdog, "SIGCONT");
  }
}
