/** One contestant: it warms up, and is measured whenever it is asked. */
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, stores } from "fractal-tree/services";
import { postgresState, sequential, workflows } from "fractal-tree/workflows";
import type { Length, Reading } from "../harness/bench.js";
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import { openDbos, openPgBoss, type RunStages } from "../peers/workflow-engines.js";
import { idleCost } from "./idle.js";
import { barePuts, bareUpdates, crowd, fanOut, updates } from "./loads.js";
import { makespans } from "./makespan.js";

const { variant, connectionString, length, operations } = programInput() as {
  variant: string;
  connectionString: string;
  length: Length;
  operations: number | null;
};

/** The part of their full size that the loads have. */
const scale = length === "smoke" ? 0.01 : 1;
const SLEEPING_RUNS = { smoke: 10, short: 10_000, long: 100_000 };

const IN_FLIGHT = 100;
const SHAPES = {
  diamonds: [["a"], "bcdefghi".split(""), ["j"]],
  chains: "abcdefghij".split("").map((id) => [id]),
};

async function rates(run: RunStages, runs: number): Promise<readonly Reading[]> {
  const readings: Reading[] = [];
  for (const [shape, stages] of Object.entries(SHAPES)) {
    let left = runs;
    const startedMs = performance.now();
    const lane = async (): Promise<void> => {
      while (left-- > 0) await run(stages);
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, lane));
    readings.push({
      case: shape,
      unit: "steps/s",
      value: (runs * stages.flat().length * 1_000) / (performance.now() - startedMs),
    });
  }
  return readings;
}

async function ours(): Promise<() => Promise<readonly Reading[]>> {
  const node = createNode({ path: "bench", transport: memoryTransport(), ...hosting(memoryLog()) });
  await node.start();
  const flows = workflows(node, variant === "store" ? {} : { state: postgresState({ connectionString }) });
  for (const type of SHAPES.chains.flat()) flows.register(type, () => 1);
  const steps = new Map<unknown, ReturnType<typeof sequential>>(
    Object.values(SHAPES).map((stages) => [stages, sequential(...stages)]),
  );
  const run: RunStages = (stages) => flows.run(steps.get(stages) ?? []);
  await rates(run, operations ?? 1_000);
  return async () => {
    const readings = [
      ...(await rates(run, operations ?? 1_000)),
      ...(await updates(flows, scale)),
      ...(await fanOut(flows, scale)),
    ];
    return variant === "store"
      ? [...readings, await barePuts(stores(node), scale)]
      : [
          ...readings,
          ...(await bareUpdates(connectionString)),
          ...(await crowd(flows, scale)),
          ...(await makespans(flows, scale)),
        ];
  };
}

if (variant === "pg-boss" || variant === "DBOS") {
  const run = await (variant === "DBOS" ? openDbos : openPgBoss)(connectionString);
  await rates(run, IN_FLIGHT);
  answerParent(() => rates(run, operations ?? 200));
} else if (variant === "idle PostgreSQL")
  answerParent(await idleCost(connectionString, operations ?? SLEEPING_RUNS[length], scale));
else answerParent(await ours());
reportToParent({});
