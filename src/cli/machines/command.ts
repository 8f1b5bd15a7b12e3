/** `fractal-tree machines`: lists and exports the statecharts that the runtime runs. */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Statechart, statechartOf } from "../../../machines/state/statechart.js";
import { formatTable } from "../format.js";
import { FLAG, parseArguments, parseOptions, TEXT, UsageError } from "../usage.js";
import { MACHINES } from "./catalogue.js";
import { toMermaid } from "./mermaid.js";
import { toSvg } from "./svg.js";

const USAGE = "usage: fractal-tree machines [export [NAME…] [--format json|mermaid|svg] [--out FOLDER]] [--json]";

const HELP = `${USAGE}

Lists the statecharts that the runtime runs. With export it prints the named ones, or all.

  --format F        json (default): an array of machines with their states and transitions; mermaid; svg
  --out FOLDER      writes one file for each machine instead, and prints the files' names
  --json            prints the list, or the files' names, as JSON`;

const OPTIONS = { format: { ...TEXT, default: "json" }, out: TEXT, json: FLAG } as const;

const toJson = (value: unknown): string => JSON.stringify(value, null, 2);

const FORMATS = new Map<string, { readonly ending: string; readonly render: (chart: Statechart) => string }>([
  ["json", { ending: "json", render: toJson }],
  ["mermaid", { ending: "mmd", render: toMermaid }],
  ["svg", { ending: "svg", render: toSvg }],
]);

const CHARTS = MACHINES.map(([, machine]) => statechartOf(machine));

/** Resolves to the exit code. @throws UsageError, Error */
export async function machines(args: readonly string[]): Promise<number> {
  if (args.includes("--help") || args.includes("-h")) console.log(HELP);
  else console.log(args[0] === "export" ? await exported(args.slice(1)) : listed(args));
  return 0;
}

function listed(args: readonly string[]): string {
  const { json } = parseOptions(args, { json: FLAG }, USAGE);
  if (json === true) return toJson(CHARTS.map(({ id, description }) => ({ id, description })));
  return formatTable(CHARTS.map(({ id, description }) => [id, description]));
}

async function exported(args: readonly string[]): Promise<string> {
  const { flags, words: names } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: Infinity });
  const { format, out, json } = flags;
  const { ending, render } = FORMATS.get(format) ?? wrong(`--format must be json, mermaid or svg, got '${format}'`);
  const charts = names.length === 0 ? CHARTS : names.map(chartNamed);
  if (out === undefined) {
    if (format === "json") return toJson(charts);
    return charts.length === 1
      ? charts.map(render).join()
      : wrong(`${format} needs one machine's name, or --out FOLDER`);
  }
  const fileOf = ({ id }: Statechart): string => join(out, `${id}.${ending}`);
  await mkdir(out, { recursive: true });
  await Promise.all(charts.map((chart) => writeFile(fileOf(chart), `${render(chart)}\n`)));
  return json === true ? toJson(charts.map(fileOf)) : charts.map(fileOf).join("\n");
}

function chartNamed(name: string): Statechart {
  const known = CHARTS.map(({ id }) => id).join(", ");
  return CHARTS.find(({ id }) => id === name) ?? wrong(`NAME must be one of ${known}, got '${name}'`);
}

function wrong(what: string): never {
  throw new UsageError(what, USAGE);
}
