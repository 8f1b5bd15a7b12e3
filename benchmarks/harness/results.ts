/** Saves the latest readings in `results/`, and generates the performance page and `charts/` from them. */
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { toChart } from "./chart.js";
import { isReliable, toReport } from "./report.js";
import type { Result } from "./result.js";

const FOLDER = new URL("../", import.meta.url);

export async function saveResult(result: Result, folder = FOLDER): Promise<void> {
  await mkdir(new URL("results/", folder), { recursive: true });
  await writeFile(resultFile(result.name, folder), `${JSON.stringify(result, null, 2)}\n`);
}

/** Those that were ever saved, in the order of the names. */
export async function readResults(names: readonly string[], folder = FOLDER): Promise<readonly Result[]> {
  const results = await Promise.all(names.map((name) => readResult(name, folder)));
  return results.filter((each) => each !== null);
}

/** Regenerates `docs/reference/performance.md` and the charts. */
export async function writeReport(results: readonly Result[], folder = FOLDER): Promise<void> {
  await writeFile(new URL("../docs/reference/performance.md", folder), toReport(results));
  const charts = new URL("charts/", folder);
  await rm(charts, { recursive: true, force: true });
  await mkdir(charts);
  for (const result of results.filter(isReliable)) {
    const chart = toChart(result);
    if (chart !== null) await writeFile(new URL(`${result.name}.svg`, charts), chart);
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
