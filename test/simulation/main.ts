/** `npm run simulate`: see USAGE. */
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { compilePrograms } from "../support/programs.js";
import { buildNames, CURRENT } from "./releases/builds.js";
import { compareReleases, SEEDS } from "./releases/command.js";
import { runSeeds, type SeedTotals } from "./run-seeds.js";
import { type Simulation, SIMULATIONS, TREES } from "./simulations.js";

const FLAGS = Object.entries(SIMULATIONS).map(([flag, { what }]) => `  --${flag.padEnd(13)}${what}`);

const USAGE = `Usage: npm run simulate -- [--WHAT] [--seeds N] [--nodes M] [--from F] [--jobs N] [--json] [--mutations [--only NAME]]
       npm run simulate -- [--WHAT] --seed S [--nodes M]
       npm run simulate -- --against RELEASE [--build RELEASE] [--seeds N] [--from F] [--seed S] [--jobs N] [--json]

Simulates ${TREES.what}, or one of these:
${FLAGS.join("\n")}

  --seeds N      how many runs, each of its own seed (default 1,000)
  --nodes M      nodes of the largest tree; sizes are drawn from 5 to this (default 60)
  --from F       the first seed (default 1)
  --seed S       replays one seed, shrinks its faults if it fails, and tells what happened
  --jobs N       processes (default: one for each core)
  --mutations    proves that the simulator finds bugs: each known one is switched on and must be noticed
  --only NAME    this mutation alone
  --against R    runs each seed's programs on this build and on the release R of test/versions, and fails where this
                 build does worse; ${SEEDS} seeds by default
  --build R      compares the release R in place of this build
  --json         one line: { seeds, failures, failed, steps, mutations: { caught, total } }`;

/** Time between two lines about how far it is, milliseconds. */
const TELL_MS = 5_000;
/** Failed seeds that such a line names. */
const NAMED_MAX = 20;

class UsageError extends Error {}

type Arguments = ReturnType<typeof parse>;

async function main(given: readonly string[]): Promise<void> {
  const args = parse(given);
  if (args.against !== null) return compare(args.against, args);
  if (args.seed !== null) return replay(args.seed, args);
  const startedMs = performance.now();
  const totals = await survive(args);
  const mutations = args.mutations ? await mutate(args) : null;
  const { seeds, steps, failed } = totals;
  const result = { seeds, failures: failed.length, failed: failed.map(({ seed }) => seed), steps };
  if (args.json) console.log(JSON.stringify(mutations === null ? result : { ...result, mutations }));
  else console.log(summarize(totals, performance.now() - startedMs));
  const isComplete = mutations === null || mutations.caught === mutations.total;
  if (failed.length > 0 || !isComplete) process.exitCode = 1;
}

async function compare(against: string, { build, seed, from, seeds, jobs, json }: Arguments): Promise<void> {
  const range = seed === null ? { from, count: seeds } : { from: seed, count: 1 };
  const isClean = await compareReleases({
    older: against,
    newer: build,
    ...range,
    json,
    ...(jobs === null ? {} : { jobs }),
  });
  if (!isClean) process.exitCode = 1;
}

async function survive({ from, seeds, nodes, jobs, simulation }: Arguments): Promise<SeedTotals> {
  let toldMs = performance.now();
  const tell = (totals: SeedTotals): void => {
    if (performance.now() - toldMs < TELL_MS) return;
    toldMs = performance.now();
    const named = totals.failed.slice(0, NAMED_MAX).map(({ seed }) => ` ${seed}`);
    console.error(
      `${totals.seeds} of ${seeds} seeds, ${totals.failed.length} failed${named.length > 0 ? ":" : ""}${named.join("")}`,
    );
  };
  await using programs = simulation.compiled === undefined ? null : await compilePrograms();
  const program = programs === null ? simulation.program : pathToFileURL(`${programs.folder}/${simulation.compiled}`);
  const totals = await runSeeds({ from, count: seeds, nodes, tell, program, ...(jobs === null ? {} : { jobs }) });
  // The first failures are enough to begin with.
  for (const { seed, steps, broken } of totals.failed.slice(0, 3)) {
    if (steps === 0 || simulation !== TREES) console.error(`seed ${seed}: ${broken[0]?.what}`);
    else console.error((await simulation.tell(seed, nodes)).text);
  }
  return totals;
}

async function mutate({ only, nodes, jobs, simulation }: Arguments): Promise<{ caught: number; total: number }> {
  const mutations = simulation.mutations.filter(({ name }) => only === null || name === only);
  if (mutations.length === 0) throw new UsageError(`there is no mutation ${JSON.stringify(only)}`);
  let caught = 0;
  for (const mutation of mutations) {
    const { caughtBy, seeds } = await simulation.runMutation(mutation, { nodes, ...(jobs === null ? {} : { jobs }) });
    if (caughtBy !== null) caught++;
    const how =
      caughtBy === null
        ? `NOT CAUGHT in ${seeds} seeds`
        : `caught by ${caughtBy.broken[0]?.invariant}, seed ${caughtBy.seed}`;
    console.error(`${mutation.name}: ${how} (${mutation.bug})`);
  }
  return { caught, total: mutations.length };
}

async function replay(seed: number, { simulation, nodes }: Arguments): Promise<void> {
  const { text, isGood } = await simulation.tell(seed, nodes);
  if (isGood) return console.log(text);
  console.error(text);
  process.exitCode = 1;
}

function summarize(totals: SeedTotals, tookMs: number): string {
  const { seeds, steps, calls, handovers, slowestRecoveryMs, failed } = totals;
  const work = `${steps} steps, ${calls} calls, ${handovers} processes replaced at work`;
  const recovery = `slowest recovery ${Math.round(slowestRecoveryMs)} ms of virtual time`;
  const total = `${seeds} seeds, ${failed.length} failed, ${work}, ${recovery}; ${Math.round(tookMs / 1_000)} s`;
  return [...summarizeByRule(totals), total].join("\n");
}

function summarizeByRule({ failed }: SeedTotals): string[] {
  const rules = new Set(failed.flatMap(({ broken }) => broken.map(({ invariant }) => invariant)));
  return [...rules].map((rule) => {
    const seeds = failed.filter(({ broken }) => broken.some(({ invariant }) => invariant === rule));
    const named = seeds.slice(0, NAMED_MAX).map(({ seed }) => seed);
    return `${rule}: broken by ${seeds.length}, first by ${named.join(" ")}`;
  });
}

function parse(args: readonly string[]) {
  try {
    const { values } = parseArgs({
      args: [...args],
      options: {
        seeds: { type: "string" },
        against: { type: "string" },
        build: { type: "string" },
        nodes: { type: "string", default: "60" },
        from: { type: "string", default: "1" },
        seed: { type: "string" },
        jobs: { type: "string" },
        only: { type: "string" },
        ...Object.fromEntries(Object.keys(SIMULATIONS).map((flag) => [flag, { type: "boolean" } as const])),
        json: { type: "boolean", default: false },
        mutations: { type: "boolean", default: false },
      },
    });
    const { against, build, nodes, from, seed, jobs, only = null, json, mutations } = values;
    const { seeds = against === undefined ? "1000" : String(SEEDS) } = values;
    const simulation = chosen(values);
    if (against === undefined && build !== undefined) throw new UsageError("--build needs --against");
    if (against !== undefined && (simulation !== TREES || mutations))
      throw new UsageError("--against cannot be combined with another simulation or with --mutations");
    return {
      against: against === undefined ? null : buildName("--against", against),
      build: buildName("--build", build ?? CURRENT),
      seeds: integer("--seeds", seeds, { min: mutations ? 0 : 1 }),
      nodes: integer("--nodes", nodes, { min: 5 }),
      from: integer("--from", from, { min: 0 }),
      seed: seed === undefined ? null : integer("--seed", seed, { min: 0 }),
      jobs: jobs === undefined ? null : integer("--jobs", jobs, { min: 1 }),
      only,
      simulation,
      json,
      mutations,
    };
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

function chosen(flags: object): Simulation {
  const named = Object.entries(SIMULATIONS).filter(([flag]) => flag in flags);
  if (named.length > 1) throw new UsageError("one simulation at a time");
  return named[0]?.[1] ?? TREES;
}

function buildName(option: string, given: string): string {
  const names = buildNames();
  if (!names.includes(given)) throw new UsageError(`${option} must be one of ${names.join(", ")}`);
  return given;
}

function integer(option: string, given: string, { min }: { readonly min: number }): number {
  const number = Number(given);
  if (!Number.isSafeInteger(number) || number < min) throw new UsageError(`${option} must be an integer >= ${min}`);
  return number;
}

try {
  await main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  console.error(`${error.message}\n\n${USAGE}`);
  process.exitCode = 2;
}
