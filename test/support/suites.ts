/** Which suite each test file belongs to, and how it runs. A file that no list names runs in the gate's slow part. */
import { fileURLToPath } from "node:url";
import { globSync } from "tinyglobby";
import { MAIN_TESTS } from "./main-tests.js";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

export function files(patterns: readonly string[]): string[] {
  return globSync(patterns, { cwd: ROOT, ignore: "**/node_modules" }).toSorted();
}

export function without(all: readonly string[], ...others: (readonly string[])[]): string[] {
  const excluded = new Set(others.flat());
  return all.filter((file) => !excluded.has(file));
}

const ALL = files(["test/**/*.test.ts"]);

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

/** Of the release tests, these run only in `npm run test:nats-current`, against a current nats-server. */
export const ON_CURRENT_NATS = EXHAUSTIVE.filter((file) => file.startsWith("test/nats/"));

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

/** The files in real time: they need a server or the compiled programs, or replace the process's timers. */
const WITH_PROCESSES = files([
  "test/{benchmarks,cli,compat,nats,operations/dashboard,postgres,web}/**/*.test.ts",
  "test/app/{children/children-outage,default-log,folders/folder-restart,killed-asks,singletons/singleton-processes}.test.ts",
  "test/app/{caller-context,erasure}.test.ts",
  "test/chaos/app/short-run.test.ts",
  "test/package/{pino,required-programs,site}.test.ts",
  "test/private-names/{nats,pg,vitest}.test.ts",
  "test/processes/{executable,interrupted-waits,orphans,program-*,repeated-signals}.test.ts",
  "test/tree/protocol/without-native-part.test.ts",
  "test/processes/{last-lines,separate-*}.test.ts",
  "test/nodes/server-handover.test.ts",
  "test/operations/{observe/task-counts,telemetry/traces}.test.ts",
  "test/streams/real-*.test.ts",
  "test/tasks/late-result.test.ts",
  "test/base/time/{batch,long-timers,timing-wheel}.test.ts",
]);

export const IN_VIRTUAL_TIME = without(ALL, WITH_PROCESSES, END_TO_END, MUTATIONS);

/** The files in real time that cannot share a process: they replace its timers, modules or globals, or depend on them. */
export const IN_OWN_PROCESS = files([
  "test/app/default-log.test.ts",
  "test/base/time/{batch,long-timers,timing-wheel}.test.ts",
  "test/nats/{connections/half-open,ports}.test.ts",
  "test/nodes/server-handover.test.ts",
  "test/operations/{dashboard/withheld-data,telemetry/traces}.test.ts",
  "test/postgres/{connections/connections,untraced}.test.ts",
  "test/processes/{orphans,program-deadlines,separate-children}.test.ts",
  "test/tree/protocol/without-native-part.test.ts",
  "test/web/gateway/{backoff,frameworks,options,pages,users}.test.ts",
  // These expect no other warning of the process, and an earlier file's node may still report an outage.
  "test/operations/dashboard/handler.test.ts",
  "test/postgres/{distance/start,log,managed/lockout}.test.ts",
  "test/processes/{executable,program-runs}.test.ts",
  // These call `ignoreStalls`.
  "test/nats/{path-calls,permissions/permissions,storage/actor-state,storage/jet-stream-log,tasks,workstreams}.test.ts",
  "test/web/gateway/{access,servers}.test.ts",
  ...RELEASE,
]);

/** The files that `npm test` runs. */
export const MAIN = without(files(MAIN_TESTS), RELEASE, MUTATIONS);

/** The files that `npm run test:slow` runs. The gate runs these and the main ones. */
export const SLOW = without(ALL, MAIN, RELEASE, MUTATIONS);
