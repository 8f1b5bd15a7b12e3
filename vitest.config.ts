import { availableParallelism } from "node:os";
import { join } from "node:path";
import { globSync } from "tinyglobby";
import { defaultExclude, defineConfig, type TestProjectInlineConfiguration } from "vitest/config";
import { builtSources } from "./test/support/built-sources.js";
import { PATIENCE_MS, PATIENTLY } from "./test/support/patience.js";
import {
  COMPATIBILITY,
  FEW_SEEDS,
  LONG,
  ON_THE_BUNDLE,
  RELEASE,
  SAMPLED_IN_REAL_TIME,
  SAMPLES,
  SEEDED,
  SLOW,
} from "./test/support/suites.js";

/** Tests that run processes, servers or connections, or replace the process's timers. They wait for events, so that they bear all others beside them. */
const REAL = [
  "test/{benchmarks,cli,compat,nats,operations/dashboard,postgres,web}/**/*.test.ts",
  "test/app/{children-outage,default-log,folder-restart,singleton-processes}.test.ts",
  "test/chaos/app/short-run.test.ts",
  "test/package/{pino,required-programs,site}.test.ts",
  "test/tree/supervision/{executable,interrupted-waits,orphans,program-*,repeated-signals}.test.ts",
  "test/tree/supervision/separate-*.test.ts",
  "test/operations/telemetry/traces.test.ts",
  "test/tasks/late-result.test.ts",
  "test/base/time/{batch,long-timers,timing-wheel}.test.ts",
];

/** Each wait within a test comes to its own end first, and says what it waited for. */
const TEST_LIMIT_MS = 3 * PATIENCE_MS;

/** A project without a number of its own uses that of the run, which `--maxWorkers` can set. */
const SHARED_WORKERS = 0;

const EVERY_FILE = ["test/**/*.test.ts"];

const SETUP_FILES = ["test/support/seed.ts", "test/support/process-warnings.ts"];

function virtualTime(include: string[], exclude: string[] = [], options = {}): TestProjectInlineConfiguration {
  return {
    extends: true,
    test: {
      name: "virtual time",
      maxWorkers: SHARED_WORKERS,
      include,
      exclude: [...defaultExclude, ...REAL, ...RELEASE, ...exclude],
      setupFiles: "test/support/seed-math-random.ts",
      isolate: false, // nothing of ours is global, and loading the modules again for each file doubles the time
      ...options,
    },
  };
}

/** The comparisons with plain XState actors again, with the oldest supported XState. The alias reaches only the sources, not `dist`. */
const OLDEST_XSTATE: TestProjectInlineConfiguration = {
  cacheDir: ".vitest-cache",
  resolve: { alias: [{ find: /^xstate$/, replacement: "xstate-oldest" }] },
  test: {
    name: "oldest XState",
    include: [
      "test/{actors/shard,tree/machine-node}/differential.test.ts",
      "test/tree/machine-node/rejected-events.test.ts",
      "test/tree/node/node-actor.test.ts",
    ],
    setupFiles: [...SETUP_FILES, "test/support/seed-math-random.ts"],
    testTimeout: TEST_LIMIT_MS,
    isolate: false,
    fileParallelism: false,
    sequence: { groupOrder: 2 },
  },
};

function realTime(include: string[], exclude: string[] = [], options = {}): TestProjectInlineConfiguration {
  return {
    extends: true,
    test: {
      name: "real time",
      maxWorkers: SHARED_WORKERS,
      include,
      exclude: [...defaultExclude, ...exclude],
      globalSetup: ["test/support/programs.ts", "test/support/postgres-template.ts"],
      ...options,
    },
  };
}

const MANUAL_FAULTS = "test/examples/long-running/faults.test.ts";

/** Its scenarios mostly wait for leases to end, so they run at once. Their many processes would stall other files. */
const ALL_AT_ONCE = realTime([MANUAL_FAULTS], [], {
  name: "all at once",
  maxConcurrency: 20,
  sequence: { groupOrder: 3 },
});

/** The files that both the patterns and `REAL` name. */
function inRealTime(patterns: string[]): string[] {
  const real = new Set(globSync(REAL, { cwd: import.meta.dirname }));
  return globSync(patterns, { cwd: import.meta.dirname }).filter((file) => real.has(file));
}

function built(project: TestProjectInlineConfiguration): TestProjectInlineConfiguration {
  return { ...project, plugins: [builtSources()] };
}

/** The npm scripts build the package and select one of these with `--mode`. */
const SUITES: Record<string, TestProjectInlineConfiguration[]> = {
  main: [
    virtualTime(EVERY_FILE, [...SLOW, ...LONG, ...SEEDED]),
    virtualTime(SEEDED, [], { name: "few seeds", env: FEW_SEEDS }),
    realTime(REAL, [...SLOW, ...COMPATIBILITY, ...LONG, ...RELEASE]),
  ].map(built),
  slow: [
    virtualTime(SLOW, LONG, { env: SAMPLES }),
    realTime([...inRealTime(SLOW), ...COMPATIBILITY], [...LONG, ...RELEASE], { env: SAMPLES }),
  ].map(built),
  fast: [built(virtualTime(EVERY_FILE))],
  servers: [built(realTime(REAL, RELEASE))],
  // `test:release` also runs `fast`, which has every file in virtual time in full.
  release: [
    built(realTime([...RELEASE, ...inRealTime(LONG), ...SAMPLED_IN_REAL_TIME], [...ON_THE_BUNDLE, MANUAL_FAULTS])),
    ALL_AT_ONCE,
    { ...realTime(ON_THE_BUNDLE, [], { name: "bundle" }), plugins: [builtSources("bundle")] },
    OLDEST_XSTATE,
  ],
};

/** Without a mode, vitest runs any file that is named, against the sources. */
const ALL = [virtualTime(EVERY_FILE), realTime([...REAL, ...RELEASE], [MANUAL_FAULTS]), ALL_AT_ONCE];

export default defineConfig(({ mode }) => {
  if (mode === "fast") process.env["TEST_WITHOUT_SERVERS"] = "1";
  // Node 20 parses these certificates whenever a process starts, for 0.2 s. Only the release tests use a registry.
  if (mode in SUITES && mode !== "release") delete process.env["NODE_EXTRA_CA_CERTS"];
  const reports = process.env["TEST_REPORTS"];
  return {
    // Outside node_modules, which the demo digests: a run must not change what another one reads.
    cacheDir: ".vitest-cache",
    test: {
      testTimeout: TEST_LIMIT_MS,
      hookTimeout: TEST_LIMIT_MS,
      expect: { poll: PATIENTLY },
      // Tests in real time wait as much as they work. They start first, and the others fill the gaps at their end.
      maxWorkers: availableParallelism() * (mode === "fast" ? 1 : 2),
      globalSetup: "test/support/provide-programs.ts",
      runner: "test/support/skipping-runner.ts",
      setupFiles: SETUP_FILES,
      silent: "passed-only",
      // `.ci/run` adds up the reports of all its runs.
      reporters: reports ? ["dot", ["json", { outputFile: join(reports, `${mode}-${process.pid}.json`) }]] : ["dot"],
      // Node loads the built package itself, as it does for users: that is faster, too, which long simulations need.
      server: { deps: { external: [/\/dist\/(?:src|machines|modules)\//] } },
      projects: SUITES[mode] ?? ALL,
    },
  };
});
