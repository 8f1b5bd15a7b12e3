/**
 * Three replicas of `startApp` on PostgreSQL alone, under a light load of events, tasks, workflow runs and a lock.
 * Some tasks pass through the backlog, and some work is part of a transaction that commits or rolls back.
 * Replicas are killed, frozen and replaced, and the database crashes. `check.ts` has the rules that must hold at the end.
 *
 * Every wait has a limit, so a run always ends with a verdict. A wait that reaches its limit fails the run.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom } from "fractal-tree/testing";
import { findPostgres, type Postgres, startPostgres } from "../../support/postgres.js";
import { queryOnce } from "../../support/postgres-replica.js";
import type { Pace } from "../plan.js";
import { ProcessJournal, readJournals } from "../process-journal.js";
import { COMMITS_TABLE, EFFECTS_TABLE } from "./application.js";
import { checkApp, groupBy, repeated } from "./check.js";
import { Fleet } from "./fleet.js";
import { type AppEvent, type AppRecord, type Effect, idsOf, recordsOf, type Stored } from "./records.js";

export interface AppChaosOptions {
  /** Folder of the compiled programs. */
  readonly programs: string;
  readonly seed: number;
  /** How long there are faults, in milliseconds. Each kind of fault happens once in any case. */
  readonly forMs: number;
  readonly pace: Pace;
  /** Keeps the journals although every rule held. */
  readonly keeps: boolean;
  readonly tell: (line: string) => void;
}

export interface AppChaosResult extends ReturnType<typeof countsOf> {
  readonly violations: readonly string[];
  /** Where the journals are, if they were kept. */
  readonly folder: string;
}

interface World extends AppChaosOptions {
  readonly fleet: Fleet;
  readonly postgres: Postgres;
  readonly folder: string;
  readonly random: () => number;
}

const FAILOVER_MS: Readonly<Record<Pace, number>> = { default: 10_000, fast: 3_000 };
const DOWN_MAX_MS = 4_000;
const PAUSE_MAX_MS = 3_000;
/** The share of faults after which all work must resume before the next fault. The others pile up. */
const PROBED = 0.6;
/** How long the work of killed replicas, for which no caller waits, may take at the end, in milliseconds. */
const SETTLE_MS = 60_000;

const crashDatabase = ({ postgres, random }: World): Promise<void> => postgres.restart(random() * DOWN_MAX_MS);

const FAULTS = Object.entries<(world: World) => Promise<unknown>>({
  killRoot: ({ fleet }) => fleet.kill("root"),
  crashDatabase,
  freezeRoot: ({ fleet }) => fleet.freeze("root"),
  rollingDeploy: ({ fleet }) => fleet.deploy(),
  killStandby: ({ fleet }) => fleet.kill("standby"),
  freezeStandby: ({ fleet }) => fleet.freeze("standby"),
  crashDatabaseWhileFrozen: (world) =>
    Promise.all([
      world.fleet.freeze(world.random() < 0.5 ? "root" : "standby"),
      sleep(world.random() * PAUSE_MAX_MS).then(() => crashDatabase(world)),
    ]),
});

export async function runAppChaos(options: AppChaosOptions): Promise<AppChaosResult> {
  const { programs, seed, pace, keeps } = options;
  const folder = await mkdtemp(join(tmpdir(), "fractal-tree-app-chaos-"));
  const random = seededRandom(seed);
  await using postgres = await startPostgres(await findPostgres());
  await queryOnce(postgres, EFFECTS_TABLE);
  await queryOnce(postgres, COMMITS_TABLE);
  const storage = postgres.connectionString;
  using fleet = new Fleet({ programs, storage, failoverMs: FAILOVER_MS[pace], folder, random });
  const world = { ...options, fleet, postgres, folder, random };
  const failed = (error: unknown): string[] => [`failed: ${String(error)}`];
  const stalled = await injectFaults(world).then(() => [], failed);
  const broken = await audit(world).catch(failed);
  const violations = [...fleet.errors.flatMap(failed), ...stalled, ...broken];
  const counts = countsOf(readJournals<AppEvent>(folder));
  if (violations.length === 0 && !keeps) await rm(folder, { recursive: true });
  return { ...counts, violations, folder };
}

async function injectFaults(world: World): Promise<void> {
  const { fleet, folder, forMs, random, tell } = world;
  const journal = new ProcessJournal<AppEvent>(folder, "driver");
  await fleet.start();
  const startedMs = performance.now();
  const elapsedMs = (): number => performance.now() - startedMs;
  for (let count = 0; fleet.errors.length === 0 && (count < FAULTS.length || elapsedMs() < forMs); count++) {
    const [what, inject] = (FAULTS[count] ?? FAULTS[Math.floor(random() * FAULTS.length)]) as (typeof FAULTS)[number];
    await sleep(random() * PAUSE_MAX_MS);
    tell(`${Math.round(elapsedMs() / 1_000)} s: ${what}`);
    journal.write({ type: "fault", what });
    await inject(world);
    if (random() < PROBED) await fleet.askAll("probe");
  }
  tell("the faults have ended; counting");
  await fleet.askAll("probe");
  await fleet.askAll("stopLoad");
}

/** Reads again until the rules hold, because work may complete between two reads of one count. */
async function audit({ fleet, postgres, folder }: World): Promise<string[]> {
  for (const untilMs = performance.now() + SETTLE_MS; ; await sleep(2_000)) {
    // A reading of a long run can itself take longer than the time to settle.
    const isLast = performance.now() > untilMs;
    const stored = (await fleet.askOne("readStored")) as Stored;
    const effects = await queryOnce<Effect>(postgres, "select run, step, execution from effects");
    const violations = checkApp(readJournals<AppEvent>(folder), stored, effects);
    const mayHeal = violations.some((text) => /^(?:lost|doubled: the message)/.test(text));
    if (!mayHeal || isLast) return violations;
  }
}

function countsOf(records: readonly AppRecord[]) {
  const acknowledged = new Set(idsOf(records, "acknowledged", "task"));
  const begun = recordsOf(records, "begun");
  return {
    faults: tally(recordsOf(records, "fault").map(({ what }) => what)),
    events: idsOf(records, "acknowledged", "event").length,
    tasks: idsOf(records, "acknowledged", "task").length,
    runs: idsOf(records, "acknowledged", "run").length,
    transactions: begun.length,
    commits: begun.filter(({ id }) => acknowledged.has(id)).length,
    longestBacklog: Math.max(0, ...recordsOf(records, "backlog").map(({ count }) => count)),
    grants: recordsOf(records, "granted").length,
    roots: recordsOf(records, "logged").filter(({ event }) => event === "app.leading").length,
    tasksRunAgain: repeated(recordsOf(records, "handled").map(({ id }) => id)).length,
    stepsRunAgain: repeated(recordsOf(records, "executed").map(({ id, step }) => `${id}/${step}`)).length,
    callsRepeated: tally(recordsOf(records, "repeated").map(({ code }) => code)),
  };
}

function tally(names: readonly string[]): Record<string, number> {
  return Object.fromEntries([...groupBy(names, (name) => name)].map(([name, group]) => [name, group.length]));
}
