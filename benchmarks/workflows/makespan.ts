/** How long two fixed DAGs take, against a bound that holds for every schedule. */
import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom } from "fractal-tree/testing";
import type { Workflows } from "fractal-tree/workflows";
import type { Reading } from "../harness/bench.js";

const SLOTS = 10;

interface Job {
  readonly id: string;
  readonly dependencies: readonly string[];
  readonly estimateMs: number;
}

interface Shape {
  readonly seed: number;
  readonly jobs: number;
  /** A job depends on up to so many earlier ones. */
  readonly dependenciesMax: number;
  /** Higher values make the first jobs the dependencies of more others, and the DAG shallower. */
  readonly skew: number;
  readonly durationMs: (random: number, dependencies: number) => number;
}

/** Like the files of a compiler run: many dependencies, and durations with a long tail. */
const IMPORTS: Shape = {
  seed: 1,
  jobs: 400,
  dependenciesMax: 10,
  skew: 2,
  durationMs: (random) => 10 + 300 * random ** 3,
};
/** Like the packages of a lock file: few dependencies, and similar durations. */
const PACKAGES: Shape = { seed: 2, jobs: 300, dependenciesMax: 3, skew: 1, durationMs: (_, count) => 80 + 20 * count };

function dagOf({ seed, jobs, dependenciesMax, skew, durationMs }: Shape): readonly Job[] {
  const random = seededRandom(seed);
  return Array.from({ length: jobs }, (_, index) => {
    const length = Math.min(index, Math.floor(random() * (dependenciesMax + 1)));
    const dependencies = [...new Set(Array.from({ length }, () => `job${Math.floor(random() ** skew * index)}`))];
    return { id: `job${index}`, dependencies, estimateMs: Math.ceil(durationMs(random(), dependencies.length)) };
  });
}

export async function makespans(flows: Workflows, scale: number): Promise<readonly Reading[]> {
  const scaled = (shape: Shape): readonly Job[] => dagOf({ ...shape, jobs: shape.jobs * scale });
  return [
    { case: "makespan of the imports", unit: "×", value: await makespan(flows, scaled(IMPORTS)) },
    { case: "makespan of the packages", unit: "×", value: await makespan(flows, scaled(PACKAGES)) },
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
