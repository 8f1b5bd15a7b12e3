/** What a large backlog changes: for the root, and for a tenant who arrives behind it. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Measure, Reading, Subject } from "../harness/bench.js";
import { median } from "../harness/rows.js";
import { costOf } from "./cost.js";
import type { Size, Stage } from "./stage.js";

export const SMALL = "small backlog";
export const LARGE = "large backlog";

const TENANTS = { smoke: 1, short: 9, long: 25 };
/** For a new standby to catch up with the log. */
const SETTLE_MS = 2_000;

export async function measureDepth(stage: Stage, measure: Measure): Promise<void> {
  const both = (read: (stage: Stage, size: Size) => Promise<readonly Reading[]>): Subject[] => [
    { variant: SMALL, measure: () => read(stage, "small") },
    { variant: LARGE, measure: () => read(stage, "large") },
  ];
  await Promise.all([stage.rootOf("small"), stage.rootOf("large")]);
  await measure(both(steadyState));
  await measure(both(failover), { isSlow: true });
}

/** It enqueues as many tasks as it runs, so the backlog keeps its size. */
async function steadyState(stage: Stage, size: Size): Promise<readonly Reading[]> {
  const root = await stage.rootOf(size);
  return [
    { case: "waiting", unit: "tasks", value: await root.waiting() },
    ...(await costOf(stage.postgres, root, stage.tasks)),
    { case: "heap of the root", unit: "MB", value: (await root.heapBytes()) / 1e6 },
  ];
}

/** The last of the successor's tasks come from the table. */
async function failover(stage: Stage, size: Size): Promise<readonly Reading[]> {
  const killRoot = await stage.prepareFailover(size);
  if (!stage.isSmoke) await sleep(SETTLE_MS);
  const killedMs = performance.now();
  const successor = await killRoot();
  await successor.work(stage.beyondWindow);
  return [{ case: "failover", unit: "s", value: (performance.now() - killedMs) / 1_000 }];
}

export async function measureFairness(stage: Stage, measure: Measure): Promise<void> {
  const root = await stage.rootOf("large");
  const read = async (): Promise<readonly Reading[]> => {
    const waiting = await root.waiting();
    const [tasks, waits]: [number[], number[]] = [[], []];
    while (waits.length < TENANTS[stage.options.length]) {
      const start = await root.timeNewTenant();
      tasks.push(start.tasks);
      waits.push(start.ms);
    }
    return [
      { case: "waiting", unit: "tasks", value: waiting },
      ...spread("tasks that start first", "tasks", tasks),
      ...spread("wait", "ms", waits),
    ];
  };
  await measure([{ variant: "second tenant", measure: read }], { isSlow: true });
}

function spread(name: string, unit: string, values: readonly number[]): readonly Reading[] {
  return [
    { case: `${name}, p50`, unit, value: median(values) },
    { case: `${name}, worst`, unit, value: Math.max(...values) },
  ];
}
