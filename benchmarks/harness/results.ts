/** Saves the latest readings in `results/`, and generates the performance page from them. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { toReport } from "./report.js";
import { TOPICS } from "./report-topics.js";
import type { Result } from "./result.js";

const FOLDER = new URL("../", import.meta.url);

export async function saveResult(result: Result, folder = FOLDER): Promise<void> {
  await mkdir(new URL("results/", folder), { recursive: true });
  await writeFile(resultFile(result.name, folder), toJson(result));
}

/** Formats a result with one line for each row, note and earlier run, so that a new measurement gives a readable diff. */
function toJson(result: Result): string {
  const fields = Object.entries(result).map(([name, value]) => `  "${name}": ${toJsonField(value)}`);
  return `{\n${fields.join(",\n")}\n}\n`;
}

function toJsonField(value: unknown): string {
  if (!Array.isArray(value) || value.length === 0) return JSON.stringify(value);
  const lines = value.map((item) => `    ${JSON.stringify(item)}`);
  return `[\n${lines.join(",\n")}\n  ]`;
}

/** Those that were ever saved, in the order of the names. */
export async function readResults(names: readonly string[], folder = FOLDER): Promise<readonly Result[]> {
  const results = await Promise.all(names.map((name) => readResult(name, folder)));
  return results.filter((each) => each !== null);
}

/** Regenerates `docs/reference/performance.md` and its pictures. */
export async function writeReport(results: readonly Result[], folder = FOLDER): Promise<void> {
  await writeFile(new URL("../docs/reference/performance.md", folder), toReport(results));
  for (const { name, picture } of TOPICS.flatMap(({ benchmarks }) => benchmarks)) {
    const rows = results.find((result) => result.name === name)?.rows;
    if (picture && rows) await writeFile(new URL(`../docs/reference/${name}.svg`, folder), picture.draw(rows));
  }
}

async function readResult(name: string, folder: URL): Promise<Result | null> {
  try {
    const saved = JSON.parse(await readFile(resultFile(name, folder), "utf8")) as Omit<Result, "length">;
    return { length: "long", ...saved }; // a result that states no length is from a long run
  } catch (error) {
    if ((error as { code?: unknown }).code === "ENOENT") return null;
    throw error;
  }
}

function resultFile(name: string, folder: URL): URL {
  return new URL(`results/${name}.json`, folder);
}
