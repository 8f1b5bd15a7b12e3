/** How long real DAGs take, against a bound that holds for every schedule. */
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Workflows } from "fractal-tree/workflows";
import type { Reading } from "../bench.js";

const ROOT = process.env["BENCH_ROOT"] ?? "";
const SLOTS = 10;

interface Job {
  readonly id: string;
  readonly dependencies: readonly string[];
  readonly estimateMs: number;
}

/** As if each file was compiled after those that it imports, at 50 bytes a millisecond. */
function imports(): readonly Job[] {
  const files = ["machines", "src"].flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: "utf8" }).map((file) => join(folder, file)),
  );
  return files
    .filter((id) => id.endsWith(".ts"))
    .map((id) => {
      const text = readFileSync(join(ROOT, id), "utf8");
      const dependencies = Array.from(text.matchAll(/^(?:import|export|\}).* from "(\..+)\.js";$/gm), ([, path]) =>
        join(dirname(id), `${path}.ts`),
      );
      return { id, dependencies, estimateMs: Math.ceil(text.length / 50) };
    });
}

/** As if each package was built after its dependencies, in 80 ms and 20 more for each. */
function packages(): readonly Job[] {
  const lock = JSON.parse(readFileSync(join(ROOT, "package-lock.json"), "utf8")) as {
    packages: Record<string, { dependencies?: object }>;
  };
  return Object.entries(lock.packages).map(([path, { dependencies: named = {} }]) => {
    const dependencies = Object.keys(named).flatMap(
      (name) => [`${path}/node_modules/${name}`, `node_modules/${name}`].find((each) => each in lock.packages) ?? [],
    );
    return { id: path || ".", dependencies, estimateMs: 80 + 20 * dependencies.length };
  });
}

export async function makespans(flows: Workflows): Promise<readonly Reading[]> {
  return [
    { case: "makespan of the imports", unit: "×", value: await makespan(flows, imports()) },
    { case: "makespan of the packages", unit: "×", value: await makespan(flows, packages()) },
  ];
}

async function makespan(flows: Workflows, jobs: readonly Job[]): Promise<number> {
  let [workMs, pathMs] = [0, 0];
  // Its result is the longest path that ends with it.
  flows.register("job", async ({ step, previousResults }) => {
    const beganMs = performance.now();
    await sleep(step.estimateMs);
    const tookMs = performance.now() - beganMs;
    const ownPathMs = tookMs + Math.max(0, ...previousResults.map(({ result }) => Number(result)));
    [workMs, pathMs] = [workMs + tookMs, Math.max(pathMs, ownPathMs)];
    return ownPathMs;
  });
  const startedMs = performance.now();
  await flows.run(
    jobs.map((job) => ({ ...job, type: "job" })),
    { maxParallel: SLOTS },
  );
  return (performance.now() - startedMs) / Math.max(pathMs, workMs / SLOTS);
}
