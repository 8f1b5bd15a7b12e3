/** `npm run chaos -- [--agreement | --raft | --memory | --deploys N [--direct] | --actors [ENGINE] | --app [--cloud | --deploys | --hosts [SETUP]]] [--minutes N] [--seed N] [--fast] [--keep] [--json]` */
import { inspect, parseArgs } from "node:util";
import { whyNoHosts } from "../support/servers/hosts.js";
import { compilePrograms } from "../support/programs.js";
import { type ActorChaosOptions, runActorChaos } from "./actors/run.js";
import { ACTOR_ENGINES } from "./actors/servers.js";
import { type AgreementOptions, runAgreement } from "./agreement/run.js";
import { isClean, printJudgement, runSeeds } from "./app/command.js";
import { SET_UPS, type SetUp, STORAGES, type StorageKind } from "./app/plan.js";
import { type DeploysOptions, runDeploys } from "./deploys/run.js";
import type { Pace } from "./plan.js";
import { explain, toReport, toText } from "./report.js";
import { runChaos } from "./run.js";
import { UsageError } from "./usage-error.js";

const USAGE = `Usage: npm run chaos -- [--agreement | --raft | --memory | --deploys N [--direct] | --actors [ENGINE] | --app [--cloud | --deploys | --hosts [SETUP]]] [--minutes N] [--seed N] [--fast] [--keep] [--json]

  --agreement   counts under locks, in a file and in PostgreSQL, instead of a tree under load
  --raft        the same with three processes that keep the log by Raft, instead of JetStream
  --memory      the same with the log in the memory of one process, which is stopped but not killed
  --deploys N   so many rolling deploys of a pool of four under 1,000 calls a second, instead of faults
  --direct      with --deploys: the pool is a direct pool, and its root is killed twice meanwhile
  --actors      durable actors on four hosts, in postgres (the default) or jetstream; accounts for every event and timer
  --app         replicas of startApp under faults and an operator; judges the application's promises
  --cloud       with --app: the faults of a managed database and small pods (default: every fifth seed)
  --deploys     with --app: only rolling deploys, which must lose, repeat, fail and warn of nothing
  --hosts       with --app: drops packets between network namespaces, on postgres, nats or jetstream (default: the seed chooses)
  --faults A,B  with --app: only these kinds of fault, each at least once
  --seeds N     with --app: so many seeds in a row, counting up from --seed
  --storage S   with --app: postgres, folder or jetstream (default: the seed chooses one of the first two)
  --library DIR with --app: the replicas use the built package in this folder, such as another checkout
  --judge DIR   with --app: judges the journals of an earlier run again, and runs nothing
  --minutes N   how long there are faults (default 5)
  --seed N      of the faults and of the tree's settings (default: a random one); load and timing differ in each run
  --fast        shorter limits than the library's default options, and more faults
  --keep        keeps the journals although every rule held
  --json        the report as one line of JSON`;

const EXIT_ABORTED = 130;

async function main(args: readonly string[]): Promise<void> {
  const { actors, app, deploys, direct, engine, minutes, seed, pace, keeps, json } = parse(args);
  if (app?.journals !== undefined) return conclude(isClean(printJudgement(app.journals, json)));
  const obstacle = app?.hosts === undefined ? null : whyNoHosts();
  if (obstacle !== null) return console.error(`chaos: skipped, because ${obstacle}`);
  if (deploys !== null) return await deploy({ deploys, direct }, json);
  console.error(`chaos: seed ${seed}, ${minutes} minutes`);
  const tell = (line: string): void => console.error(`chaos: ${line}`);
  const forMs = minutes * 60_000;
  if (app !== null) return conclude(await runSeeds({ ...app, seed, forMs, pace, keeps, json, tell }));
  await using programs = await compilePrograms();
  if (actors !== null) return await account({ engine: actors, programs: programs.folder, seed, forMs, tell }, json);
  if (engine !== null) return await agree({ engine, programs: programs.folder, seed, forMs, tell }, json);
  const result = await runChaos({ programs: programs.folder, seed, forMs, pace, middles: 3, leaves: 4, keeps, tell });
  const report = toReport(result);
  console.log(json ? JSON.stringify(report) : toText(report));
  if (result.violations.length > 0 || keeps) console.error(`chaos: the journals are in ${result.folder}`);
  if (result.violations.length === 0) return console.error("chaos: every rule held");
  console.error(explain(result.violations));
  process.exitCode = 1;
}

async function agree(options: AgreementOptions, json: boolean): Promise<void> {
  const { folder, violations, ...facts } = await runAgreement(options);
  const report = { ok: violations.length === 0, seed: options.seed, ...facts, violations: violations.length };
  console.log(json ? JSON.stringify(report) : inspect(report, { depth: 3 }));
  if (violations.length === 0) return console.error("chaos: no update was lost, no token used twice");
  console.error(`chaos: the journals are in ${folder}\n${violations.slice(0, 20).join("\n")}`);
  process.exitCode = 1;
}

async function account(
  options: Omit<ActorChaosOptions, "eventsPerSecond" | "patienceMs">,
  json: boolean,
): Promise<void> {
  const report = {
    seed: options.seed,
    ...(await runActorChaos({ ...options, eventsPerSecond: 100, patienceMs: 120_000 })),
  };
  console.log(json ? JSON.stringify(report) : inspect(report));
  if (report.ok) console.error("chaos: every event, message and timer was applied once, or lost by the database");
  else process.exitCode = 1;
}

function conclude(isOk: boolean): void {
  if (isOk) console.error("chaos: every promise held");
  else process.exitCode = 1;
}

async function deploy(plan: Pick<DeploysOptions, "deploys" | "direct">, json: boolean): Promise<void> {
  await using programs = await compilePrograms();
  const result = await runDeploys({ programs: programs.folder, ...plan, callsPerSecond: 1_000, calmMs: 4_000 });
  const report = { ok: result.lost + result.runTwice === 0, ...result };
  console.log(json ? JSON.stringify(report) : inspect(report));
  if (!report.ok) process.exitCode = 1;
}

function parse(args: readonly string[]) {
  try {
    const { values, positionals } = parseArgs({
      args: [...args],
      allowPositionals: args.includes("--actors") || args.includes("--hosts"),
      options: {
        actors: { type: "boolean" },
        agreement: { type: "boolean" },
        app: { type: "boolean" },
        cloud: { type: "boolean" },
        hosts: { type: "boolean" },
        faults: { type: "string" },
        seeds: { type: "string" },
        storage: { type: "string" },
        library: { type: "string" },
        judge: { type: "string" },
        raft: { type: "boolean" },
        memory: { type: "boolean" },
        deploys: { type: args.includes("--app") ? "boolean" : "string" },
        direct: { type: "boolean" },
        minutes: { type: "string" },
        seed: { type: "string" },
        fast: { type: "boolean" },
        keep: { type: "boolean" },
        json: { type: "boolean" },
      },
    });
    const {
      minutes = "5",
      seed = String(1 + Math.floor(Math.random() * 1_000_000)),
      fast = false,
      keep = false,
      json = false,
    } = values;
    if (values.direct === true && typeof values.deploys !== "string")
      throw new UsageError("--direct needs --deploys N");
    const { seeds, storage, library, cloud: isCloud, judge: journals } = values;
    const hosts = values.hosts === true ? setUp(positionals) : undefined;
    const faults = values.faults?.split(",");
    if (hosts !== undefined && storage !== undefined) throw new UsageError("--hosts cannot be combined with --storage");
    if (isCloud === true && (hosts ?? storage) !== undefined)
      throw new UsageError("--cloud cannot be combined with --hosts or --storage");
    if (values.app !== true && (isCloud ?? hosts ?? faults ?? seeds ?? storage ?? library ?? journals) !== undefined)
      throw new UsageError("--cloud, --hosts, --faults, --seeds, --storage, --library and --judge need --app");
    const hasOnlyDeploys = values.deploys === true;
    if (hasOnlyDeploys && ((isCloud ?? hosts) !== undefined || storage === "folder"))
      throw new UsageError("--deploys cannot be combined with --cloud, --hosts or --storage folder");
    const app = {
      seeds: positive("--seeds", seeds ?? "1"),
      storage: storageKind(storage),
      library,
      journals,
      hosts,
      isCloud,
      hasOnlyDeploys,
      faults,
    };
    const pace: Pace = fast ? "fast" : "default";
    const other = (["raft", "memory"] as const).find((name) => values[name]);
    return {
      actors: values.actors === true ? actorEngine(positionals) : null,
      app: values.app === true ? app : null,
      engine: other ?? (values.agreement === true ? ("jetstream" as const) : null),
      deploys: typeof values.deploys === "string" ? positive("--deploys", values.deploys) : null,
      direct: values.direct === true,
      minutes: positive("--minutes", minutes),
      seed: positive("--seed", seed),
      pace,
      keeps: keep,
      json,
    };
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

function actorEngine(given: readonly string[]): ActorChaosOptions["engine"] {
  const engine = ACTOR_ENGINES.find((name) => name === (given.join(" ") || "postgres"));
  if (engine === undefined) throw new UsageError(`--actors takes ${ACTOR_ENGINES.join(" or ")}`);
  return engine;
}

function setUp(given: readonly string[]): SetUp | "any" {
  if (given.length === 0) return "any";
  const found = SET_UPS.find((name) => name === given.join(" "));
  if (found === undefined) throw new UsageError(`--hosts takes ${SET_UPS.join(" or ")}`);
  return found;
}

function storageKind(given: string | undefined): StorageKind | null {
  if (given === undefined) return null;
  const kind = STORAGES.find((name) => name === given);
  if (kind === undefined) throw new UsageError(`--storage takes ${STORAGES.join(" or ")}`);
  return kind;
}

function positive(option: string, given: string): number {
  const number = Number(given);
  if (!(number > 0 && Number.isFinite(number))) throw new UsageError(`${option} must be a number > 0`);
  return number;
}

// Who stands still notices nothing: all processes are killed when this one exits.
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(EXIT_ABORTED));

try {
  await main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  console.error(`${error.message}\n\n${USAGE}`);
  process.exitCode = 2;
}
