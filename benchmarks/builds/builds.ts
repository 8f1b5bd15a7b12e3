/**
 * Compares this build with another one, by a method that finds a difference of about 3% in CPU time on a noisy machine.
 *
 * - A machine's speed changes from second to second. So both builds do the same work at the same time on one core, and
 *   wait for each other after each short slice.
 * - V8 compiles each process a little differently. So every run starts new processes, and is one sample.
 * - The warm-up counts, because compilation that slips past its end would add noise. This dilutes a loss in hot code.
 * - CPU time does not show waits. So the builds also take turns on all cores, for one latency and one rate.
 */
import type { Bench, BenchOptions, Measure, Reading } from "../harness/bench.js";
import { together } from "../harness/child-process.js";
import { pinToOneCore } from "./affinity.js";
import { type Build, Deployment, type Usage } from "./deployment.js";
import { THIS_BUILD } from "./modules.js";
import { PREVIOUS, PREVIOUS_VERSION, previousBuild } from "./previous.js";
import { startServerFor } from "./servers.js";
import { type Workload, WORKLOADS } from "./workloads.js";

const THIS = "this build";
const OTHER = "other build";

let runs = 0;

export const builds: Bench = {
  name: "builds",
  question: `Is this build slower than release ${PREVIOUS_VERSION}, or than the build that --against names?`,
  runs: 8,
  warmUps: 0,
  long: { runs: 24 },
  smokeOperations: 20,
  baseline: OTHER,
  hasIntervals: true,
  parts: WORKLOADS.map(({ name }) => name),
  notes: [
    `The other build is release ${PREVIOUS_VERSION}, built from commit ${PREVIOUS} with this build's dependencies. A ratio is the geometric mean over the runs, with its 95% confidence interval.`,
    "CPU time and allocation are those of one call, ask, task, event or step, including the warm-up. The CPU time includes the server's. Both builds share one core, so only the ratios are meaningful.",
    "The latency is the mean time from create to the result of one task at a time, on a replica that is not the root. The rate is that of tasks in bulk. PostgreSQL has fsync only for these two, and never autovacuum.",
    "--operations sets the size of a slice, and should be a multiple of 20.",
  ],
  stage: compareAll,
};

async function compareAll({ against, length, operations, part }: BenchOptions, measure: Measure): Promise<void> {
  if (process.platform !== "linux") throw new Error("the comparison of builds needs Linux");
  const isSmoke = length === "smoke";
  // A smoke run compares this build with itself, so it needs no history.
  const otherFolder = against ?? (isSmoke ? THIS_BUILD : previousBuild(THIS_BUILD));
  for (const workload of WORKLOADS.filter(({ name }) => name === (part ?? name))) {
    console.error(`builds: ${workload.name}, against ${otherFolder}`);
    const size = { slices: isSmoke ? 1 : workload.slices, operations: operations ?? workload.operations };
    using _ = workload.measures === "CPU" && !isSmoke ? pinToOneCore() : null;
    await compare({ ...workload, ...size }, otherFolder, measure);
  }
}

async function compare(workload: Workload, otherFolder: string, measure: Measure): Promise<void> {
  await using server = await startServerFor(workload);
  await using otherServer = await startServerFor(workload);
  const both: readonly Build[] = [
    { variant: THIS, folder: THIS_BUILD, server },
    { variant: OTHER, folder: otherFolder, server: otherServer },
  ];
  await measure([{ variant: "", measure: () => runOnce(workload, both) }]);
}

async function runOnce(workload: Workload, both: readonly Build[]): Promise<readonly Reading[]> {
  runs += 1;
  const deployments = both.map((build) => new Deployment(build, workload));
  await using _ = together(...deployments);
  await Promise.all(deployments.map((each) => each.start(`run${runs}`)));
  await Promise.all(deployments.map((each) => each.startCounting()));
  for (let slice = 0; slice < workload.slices; slice++) {
    const ordered = (runs + slice) % 2 === 0 ? deployments : deployments.toReversed();
    if (workload.measures === "CPU") await Promise.all(ordered.map((each) => each.runSlice()));
    else for (const each of ordered) await each.runSlice();
  }
  const readings = deployments.map(async (each) => toReadings(workload, each.build, await each.usage()));
  return (await Promise.all(readings)).flat();
}

function toReadings({ name, measures }: Workload, { variant }: Build, usage: Usage): readonly Reading[] {
  const label = { variant, case: `${name}, ${measures}` };
  if (measures === "latency") return [{ ...label, unit: "ms", value: usage.elapsedMs }];
  if (measures === "rate") return [{ ...label, unit: "1/s", value: 1_000 / usage.elapsedMs }];
  return [
    { ...label, unit: "µs", value: usage.cpuMicros },
    { variant, case: `${name}, allocation`, unit: "B", value: usage.allocatedBytes },
  ];
}
