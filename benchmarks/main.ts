/** `npm run bench`: see USAGE. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { type Bench, type Length, type TakenReading, takeReadings } from "./harness/bench.js";
import { BENCHES } from "./benches.js";
import { isBuild } from "./builds/modules.js";
import { type Environment, nodeWarning, readEnvironment, REFERENCE_NODE, toHeader } from "./harness/environment.js";
import { type Result, withOtherParts } from "./harness/result.js";
import { readResults, saveResult, writeReport } from "./harness/results.js";
import { missing, toRows } from "./harness/rows.js";
import { toTable } from "./harness/table.js";

const USAGE = `Usage: npm run bench -- NAME [--long | --smoke] [--json] [--save] [--runs N] [--operations N] [--minutes N] [--no-peers] [--part NAME,…]
       npm run bench -- builds [--against FOLDER] …   compares two builds; its ratios have 95% confidence intervals
       npm run bench -- service [--against FOLDER] [--profile FOLDER] …
       npm run bench -- commands --part streams [--profile FOLDER] …
       npm run bench -- all      measures and saves every benchmark; with --smoke, saves nothing
       npm run bench -- report   regenerates docs/reference/performance.md from the saved results

A benchmark takes about a minute by default. The reference is Node ${REFERENCE_NODE}, and a run on another version warns.

  --long          more runs, larger sizes and more variants: minutes each, and half an hour for soak
  --smoke         a few seconds without peers, to check that the benchmark works; the figures mean nothing
  --json          one line with an array of rows, instead of a table
  --save          saves the result, and updates docs/reference/performance.md
  --runs          how often each variant is measured
  --operations    how much one measurement does: less is faster and noisier
  --minutes       the duration of a measurement that goes by time
  --no-peers      leaves out the other products, which would have to be installed
  --part          measures only these parts of a benchmark; with --save, the other parts keep their saved figures
  --against       a built checkout or an installed package to compare with, instead of the previous release
  --profile       runs this build alone, and writes a CPU profile of each process and phase into the folder

NATS_SERVER selects the nats-server program. test/support/nats-server-current.sh prints the path of a current one.`;

async function listing(): Promise<string> {
  const benches = await Promise.all([...BENCHES.values()].map((load) => load()));
  return benches.map(({ name, question }) => `  ${name.padEnd(14)}${question}`).join("\n");
}

class UsageError extends Error {}

type Arguments = ReturnType<typeof parse>;

async function main(args: readonly string[]): Promise<void> {
  const options = parse(args);
  checkAgainst(options);
  checkProfile(options);
  if (options.name === undefined) return console.log(`${USAGE}\n\nBenchmarks:\n${await listing()}`);
  if (options.name === "all") return measureAll(options);
  if (options.name === "report") return report();
  const load = BENCHES.get(options.name);
  if (load === undefined)
    throw new UsageError(
      `there is no benchmark ${JSON.stringify(options.name)}; choose from ${[...BENCHES.keys()].join(", ")}`,
    );
  await measureOne(await load(), options);
}

async function measureOne(bench: Bench, options: Arguments): Promise<void> {
  const tell = (line: string): void => console.error(`${bench.name}: ${line}`);
  const warning = nodeWarning(process.versions.node);
  if (warning !== null) tell(`warning: ${warning}`);
  const environment = await readEnvironment();
  const parts = options.part?.split(",") ?? [undefined];
  for (const part of parts) checkPart(bench, part);
  const startedAtMs = performance.now();
  const taken: TakenReading[] = [];
  for (const part of parts) taken.push(...(await takeReadings(bench, { ...options, part, tell })));
  const tookSeconds = Math.round((performance.now() - startedAtMs) / 1_000);
  const rows = toRows(bench, taken);
  if (options.part === undefined) for (const label of missing(bench, rows)) tell(`not measured: ${label}`);
  tell(`took ${tookSeconds} s`);
  console.log(options.json ? JSON.stringify(rows) : toPage(bench, environment, toTable(rows)));
  if (!options.save) return;
  const measured = { environment, length: options.length, options: optionArgs(options).join(" "), tookSeconds, rows };
  await save(bench, measured, options.part !== undefined);
}

function checkPart({ name, parts = [] }: Bench, part: string | undefined): void {
  if (part === undefined || parts.includes(part)) return;
  throw new UsageError(parts.length === 0 ? `${name} has no parts` : `--part must be one of ${parts.join(", ")}`);
}

function checkAgainst({ against, name, save: isSaved }: Arguments): void {
  if (against === undefined) return;
  if (name !== "builds" && name !== "service")
    throw new UsageError("--against is only for the benchmarks builds and service");
  if (isSaved) throw new UsageError("only a comparison with the previous release can be saved, so leave out --against");
  if (!isBuild(against))
    throw new UsageError(`--against must be the folder of a built fractal-tree, got ${JSON.stringify(against)}`);
}

function checkProfile({ profile, name, part, save: isSaved }: Arguments): void {
  if (profile === undefined) return;
  if (name !== "service" && !(name === "commands" && part === "streams"))
    throw new UsageError("--profile is only for the benchmark service, and for commands --part streams");
  if (isSaved) throw new UsageError("the figures of --profile include the profiler, so they cannot be saved");
}

function toPage({ name, question }: Bench, environment: Environment, table: string): string {
  return `${name}: ${question}\n${toHeader(environment)}\n\n${table}\n`;
}

type Measured = Pick<Result, "environment" | "length" | "options" | "tookSeconds" | "rows">;

async function save({ name, question, notes = [] }: Bench, measured: Measured, isPartial: boolean): Promise<void> {
  const result: Result = { name, question, notes, ...measured };
  const [saved] = isPartial ? await readResults([name]) : [];
  await saveResult(saved === undefined ? result : withOtherParts(result, saved));
  await report();
}

async function report(): Promise<void> {
  await writeReport(await readResults([...BENCHES.keys()]));
}

/** Each in a process of its own: none inherits another's heap, and one that fails does not stop the rest. */
async function measureAll({ json, ...options }: Arguments): Promise<void> {
  if (json) throw new UsageError("all saves what it measures: --json is for one benchmark");
  if (options.part !== undefined) throw new UsageError("--part is for one benchmark");
  const startedAtMs = performance.now();
  const failed: string[] = [];
  const mode = { smoke: ["--smoke"], short: ["--save"], long: ["--long", "--save"] }[options.length];
  for (const name of BENCHES.keys()) {
    const program = [...process.execArgv, fileURLToPath(import.meta.url), name, ...mode, ...optionArgs(options)];
    const [code] = (await once(spawn(process.execPath, program, { stdio: "inherit" }), "exit")) as [number | null];
    if (code !== 0) failed.push(name);
  }
  console.error(`all: took ${Math.round((performance.now() - startedAtMs) / 1_000)} s`);
  if (failed.length > 0) throw new Error(`could not be measured: ${failed.join(", ")}`);
}

function parse(args: readonly string[]) {
  try {
    const { values, positionals } = parseArgs({
      args: [...args],
      allowPositionals: true,
      options: {
        json: { type: "boolean" },
        save: { type: "boolean" },
        long: { type: "boolean" },
        smoke: { type: "boolean" },
        "no-peers": { type: "boolean" },
        runs: { type: "string" },
        operations: { type: "string" },
        minutes: { type: "string" },
        part: { type: "string" },
        against: { type: "string" },
        profile: { type: "string" },
      },
    });
    if (positionals.length > 1) throw new UsageError("one benchmark at a time");
    return {
      name: positionals[0],
      json: values.json === true,
      save: values.save === true,
      length: lengthOf(values),
      peers: values["no-peers"] !== true && values.smoke !== true,
      runs: count("--runs", values.runs),
      operations: count("--operations", values.operations),
      minutes: positive("--minutes", values.minutes),
      part: values.part,
      against: values.against,
      profile: values.profile,
    };
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

function lengthOf(flags: Readonly<Partial<Record<"long" | "smoke" | "save", boolean>>>): Length {
  if (flags.smoke !== true) return flags.long === true ? "long" : "short";
  if (flags.long === true) throw new UsageError("--smoke and --long exclude each other");
  if (flags.save === true) throw new UsageError("the figures of --smoke mean nothing, so they cannot be saved");
  return "smoke";
}

function count(option: string, given: string | undefined): number | null {
  if (given === undefined) return null;
  const number = Number(given);
  if (!Number.isSafeInteger(number) || number < 1) throw new UsageError(`${option} must be an integer >= 1`);
  return number;
}

function positive(option: string, given: string | undefined): number | null {
  if (given === undefined) return null;
  const number = Number(given);
  if (!(number > 0 && number < Infinity)) throw new UsageError(`${option} must be a number > 0`);
  return number;
}

/** What changes the figures, as it is written on the command line. */
function optionArgs({ part, runs, operations, minutes, peers }: Omit<Arguments, "json">): readonly string[] {
  const options = Object.entries({ part: part ?? null, runs, operations, minutes }).filter(
    ([, value]) => value !== null,
  );
  return [...options.flatMap(([name, value]) => [`--${name}`, `${value}`]), ...(peers ? [] : ["--no-peers"])];
}

try {
  await main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  console.error(`${error.message}\n\n${USAGE}`);
  process.exitCode = 2;
}
