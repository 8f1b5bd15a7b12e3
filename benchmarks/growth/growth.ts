/** Whether an item costs more when many others wait. A system in which it does cannot catch up once it has fallen behind. */
import type { Bench, BenchOptions, Measure, Reading } from "../harness/bench.js";
import { forkProgram } from "../harness/child-process.js";
import type { Input } from "./growth-process.js";
import { BY_PART, WORKLOADS } from "./workloads.js";

export const growth: Bench = {
  name: "growth",
  question: "Does a call, event, task or run cost more when ten times as many wait?",
  runs: 1,
  warmUps: 0,
  long: { runs: 3 },
  smokeOperations: 5,
  baseline: null,
  notes: [
    'A row "a task, by delayed tasks, 2,000" is the CPU time of the whole process for one task while 2,000 are delayed.',
    "Each workload has a process of its own. The small size is measured last, so warm-up cannot improve the ratio.",
    "Transport and storage are in memory, unless a row names a storage. The CPU time of PostgreSQL is included.",
    "`--operations` sets the small size of every workload.",
  ],
  parts: Object.keys(BY_PART),
  stage,
};

async function stage({ operations, part }: BenchOptions, measure: Measure): Promise<void> {
  const workloads = BY_PART[part ?? ""] ?? WORKLOADS;
  await measure(
    workloads.map(({ label }) => ({ variant: label, measure: () => measureApart({ label, size: operations }) })),
  );
}

async function measureApart(input: Input): Promise<readonly Reading[]> {
  // V8's memory reducer would collect the garbage of the start during a measurement.
  await using program = forkProgram(new URL("growth-process.ts", import.meta.url), input, ["--no-memory-reducer"]);
  return (await program.message()) as readonly Reading[];
}
