/**
 * Which suite each test file belongs to. The lists here name files by their kind. All other files belong to the gate, and
 * their folders and measured durations decide which of them `npm test` runs.
 */
import { fileURLToPath } from "node:url";
import { globSync } from "tinyglobby";
import { type Durations, readDurations } from "./durations.js";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

function files(patterns: string[]): string[] {
  return globSync(patterns, { cwd: ROOT, ignore: "**/node_modules" }).toSorted();
}

export function without(all: readonly string[], ...others: (readonly string[])[]): string[] {
  const excluded = new Set(others.flat());
  return all.filter((file) => !excluded.has(file));
}

export const ALL = files(["test/**/*.test.ts"]);

/** `npm run test:mutations`: each plants bugs, and shows that a checker finds them. */
export const MUTATIONS = ALL.filter((file) => file.endsWith("/mutation-runs.test.ts"));

/** Smoke runs of the benchmarks, examples and installations. */
const END_TO_END = files([
  "test/benchmarks/smoke.test.ts",
  "test/chaos/app/hosts-run.test.ts",
  "test/cli/application.test.ts",
  "test/compat/{released-programs,without-stacks}.test.ts",
  "test/examples/**/*.test.ts",
  "test/nats/app.test.ts",
  "test/package/{docs-tutorial,git-url,jest,nest,next,tarball,typed-sends,xstate-types}.test.ts",
  "test/postgres/{app,backlog,dead-replicas,orms,tracers}.test.ts",
  "test/processes/recipes.test.ts",
  "test/web/gateway/page.test.ts",
]);

/** Long runs under faults or load, and tours of the dashboard and the command line. */
const EXHAUSTIVE = files([
  "test/app/{children/children-outage,folders/slow-folder}.test.ts",
  "test/benchmarks/harness.test.ts",
  "test/cli/{actor-commands,compose,runbook}.test.ts",
  "test/nats/{fuzz,storage/jet-stream-{accounts,copies,damage,faults,split},storage/raft-recovery,workflow-features}.test.ts",
  "test/nats/processes/{restarts,rolling,stalls}.test.ts",
  "test/nats/slow-linked-site.test.ts",
  "test/operations/dashboard/{inspector/inspector,inspector/inspector-truth,live-actors,machines,nodes,overview,problems,programs,services}.test.ts",
  "test/package/required-programs.test.ts",
  "test/postgres/{connections/cached-statements,connections/idle,long-snapshot,same-as-test-app}.test.ts",
  "test/simulation/releases/many-seeds.test.ts",
  "test/simulation/routes/capacity.test.ts",
  "test/tree/fuzz/floods.test.ts",
  "test/tree/supervision/scale.test.ts",
  "test/web/gateway/current-pages.test.ts",
]);

/** The files that only `npm run test:release` runs. */
export const RELEASE = [...END_TO_END, ...EXHAUSTIVE];

/** The release tests that run the package in their own process and need no internal module. They get the bundle. */
export const ON_THE_BUNDLE = [
  "test/cli/application.test.ts",
  "test/nats/app.test.ts",
  "test/postgres/app.test.ts",
  "test/postgres/orms.test.ts",
  "test/web/gateway/page.test.ts",
];

/** `npm run test:nats-current` runs these against a current nats-server. */
export const ON_CURRENT_NATS = without(files(["test/nats/**/*.test.ts", "test/cli/doctor*.test.ts"]), END_TO_END);

/** `npm test` runs these with the oldest supported XState as well as with the current one. */
export const QUICK_ON_OLDEST_XSTATE = [
  "test/package/xstate-in-use.test.ts",
  "test/machine-nodes/throwing-starts.test.ts",
];

/** The tests of users' machines, of all three kinds. `npm run test:release` runs them with the oldest supported XState. */
export const ON_OLDEST_XSTATE = without(
  files([
    "test/{actors,testing,machine-nodes}/**/*.test.ts",
    "test/tree/node/node-actor.test.ts",
    ...QUICK_ON_OLDEST_XSTATE,
  ]),
  MUTATIONS,
);

/** Long seeded runs. The gate runs them with `SAMPLES`, and `npm run test:release` runs them in full. */
export const SAMPLED = [
  "test/actors/shard/differential.test.ts",
  "test/machines/barriers/properties.test.ts",
  "test/machines/workstreams/properties.test.ts",
  "test/schedules/simulation.test.ts",
  "test/tree/fuzz/hostile-input.test.ts",
  "test/machine-nodes/differential.test.ts",
  "test/tree/node/heartbeats/detection.test.ts",
  "test/tree/node/generated-paths.test.ts",
];

export const SAMPLES = { FUZZ_RUNS: "5", SCHEDULE_SEEDS: "1", GENERATED_PATHS: "covering", RUNS: "100" };

/** Tests that run processes, servers or connections, or replace the process's timers. */
const WITH_PROCESSES = files([
  "test/{benchmarks,cli,compat,nats,operations/dashboard,postgres,web}/**/*.test.ts",
  "test/app/{children/children-outage,default-log,folders/folder-restart,killed-asks,singletons/singleton-processes}.test.ts",
  "test/chaos/app/short-run.test.ts",
  "test/package/{gate-summary,pino,required-programs,site}.test.ts",
  "test/private-names/{nats,pg,vitest}.test.ts",
  "test/processes/{executable,interrupted-waits,orphans,program-*,repeated-signals}.test.ts",
  "test/tree/protocol/without-native-part.test.ts",
  "test/processes/{last-lines,separate-*}.test.ts",
  "test/nodes/server-handover.test.ts",
  "test/operations/telemetry/traces.test.ts",
  "test/tasks/late-result.test.ts",
  "test/base/time/{batch,long-timers,timing-wheel}.test.ts",
]);

export const IN_VIRTUAL_TIME = without(ALL, WITH_PROCESSES, END_TO_END, MUTATIONS);

/** The files that `.ci/run` runs. */
export const GATE = without(ALL, RELEASE, MUTATIONS);

/** A file that takes at most this long is quick. */
const QUICK_SECONDS = 1;

/** Users' machines are the library's main use, so `npm test` runs all their tests, however slow. */
const CENTRAL = /^test\/machine-nodes\//;

/** The folders that make room for the central tests, by a lower limit. */
const PERIPHERAL = /^test\/(?:cli|compat|coordination|log|operations|postgres|root|workflows|workstreams)\//;
const PERIPHERAL_QUICK_SECONDS = 0.5;

function isQuick(file: string, seconds: number): boolean {
  return CENTRAL.test(file) || seconds <= (PERIPHERAL.test(file) ? PERIPHERAL_QUICK_SECONDS : QUICK_SECONDS);
}

/** `npm test` has a file of each group, however slow: each folder of `test`, each machine's graph, and each real program. */
const COVERED = [
  ...new Set(GATE.map((file) => `test/${file.split("/")[1]}/**/*.test.ts`)),
  ...GATE.filter((file) => /^test\/(?:machines|tree)\/.*-paths\.test\.ts$/.test(file)),
  "test/nats/{path-calls,pools,tasks}.test.ts",
  "test/postgres/{actor-state,log,tasks-in-sql,workflows}.test.ts",
  "test/operations/dashboard/{application,operating,singletons}.test.ts",
].map((pattern) => files([pattern]));

/** Selects the files that are central, quick or not measured yet, and the quickest file of each group. */
export function selectQuick(candidates: string[], durations: Durations, groups: string[][]): string[] {
  const secondsOf = (file: string): number => durations[file] ?? 0;
  const quickestFirst = candidates.toSorted((a, b) => secondsOf(a) - secondsOf(b));
  const representatives = new Set(groups.map((group) => quickestFirst.find((file) => group.includes(file))));
  return candidates.filter((file) => isQuick(file, secondsOf(file)) || representatives.has(file));
}

/** The files that `npm test` runs. `npm run test:slow` runs the rest of the gate. */
export const QUICK = selectQuick(GATE, readDurations(), COVERED);
