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

/** The gate runs these with the oldest supported XState as well as with the current one. */
export const GATE_ON_OLDEST_XSTATE = [
  "test/package/xstate-in-use.test.ts",
  "test/machine-nodes/throwing-starts.test.ts",
];

/** The tests of users' machines, of all three kinds. `npm run test:release` runs them with the oldest supported XState. */
export const ON_OLDEST_XSTATE = without(
  files([
    "test/{actors,testing,machine-nodes}/**/*.test.ts",
    "test/tree/node/node-actor.test.ts",
    ...GATE_ON_OLDEST_XSTATE,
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

/**
 * The most that the durations of the files of `npm test` may add up to. Two cores run four files at once. The budget
 * leaves room for the start-up and for a slow machine within 90 s.
 */
export const BUDGET_SECONDS = 128;

/** Users' machines and the tree are the library's main use. Their files compete as if they were this many times as quick. */
const ADVANTAGES: Readonly<Record<string, number>> = { "machine-nodes": 24, tree: 8, machines: 8 };

function advantageOf(file: string): number {
  return ADVANTAGES[file.split("/")[1] ?? ""] ?? 1;
}

/**
 * `npm test` has a file of each group, however slow: each folder of `test` and of `test/tree`, each machine's
 * graph, the main tests of users' machines, and each real program.
 */
const COVERED = [
  ...new Set(GATE.map((file) => `test/${file.split("/")[1]}/**/*.test.ts`)),
  ...new Set(
    GATE.filter((file) => /^test\/tree\/.*\//.test(file)).map((file) => `test/tree/${file.split("/")[2]}/**/*.test.ts`),
  ),
  ...GATE.filter((file) => /^test\/(?:machines|tree)\/.*-paths\.test\.ts$/.test(file)),
  "test/machine-nodes/machine-node.test.ts",
  "test/machine-nodes/events.test.ts",
  "test/machine-nodes/node-children.test.ts",
  "test/nats/{operators,path-calls,pools,tasks}.test.ts",
  "test/postgres/{actor-state,durable-commit,log,tasks-in-sql,workflows}.test.ts",
  "test/operations/dashboard/{application,crashes,operating,singletons}.test.ts",
].map((pattern) => files([pattern]));

/** Selects the quickest file of each group, and then the quickest others that fit the budget. A new file costs nothing. */
export function selectQuick(
  candidates: string[],
  durations: Durations,
  groups: string[][],
  budgetSeconds = BUDGET_SECONDS,
): string[] {
  const secondsOf = (file: string): number => durations[file] ?? 0;
  const rankOf = (file: string): number => secondsOf(file) / advantageOf(file);
  const ranked = candidates.toSorted((a, b) => rankOf(a) - rankOf(b));
  const selected = new Set(groups.flatMap((group) => ranked.find((file) => group.includes(file)) ?? []));
  let leftSeconds = [...selected].reduce((left, file) => left - secondsOf(file), budgetSeconds);
  for (const file of without(ranked, [...selected])) {
    if (secondsOf(file) > Math.max(leftSeconds, 0)) continue;
    selected.add(file);
    leftSeconds -= secondsOf(file);
  }
  return candidates.filter((file) => selected.has(file));
}

/** The files that `npm test` runs. `npm run test:slow` runs the rest of the gate. */
export const QUICK = selectQuick(GATE, readDurations(), COVERED);
