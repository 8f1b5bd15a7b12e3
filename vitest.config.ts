import { availableParallelism } from "node:os";
import { join } from "node:path";
import { defineConfig, type TestProjectInlineConfiguration } from "vitest/config";
import { areaReporter } from "./test/support/area-reporter.js";
import { builtSources } from "./test/support/built-sources.js";
import { durationsReporter, LongestFirst } from "./test/support/durations.js";
import { heldOutputReporter, holdingPool } from "./test/support/held-output.js";
import { PATIENCE_MS, PATIENTLY } from "./test/support/patience.js";
import {
  ALL,
  GATE,
  GATE_ON_OLDEST_XSTATE,
  IN_VIRTUAL_TIME,
  MUTATIONS,
  ON_CURRENT_NATS,
  ON_OLDEST_XSTATE,
  ON_THE_BUNDLE,
  QUICK,
  RELEASE,
  SAMPLED,
  SAMPLES,
  without,
} from "./test/support/suites.js";

/** Each wait within a test comes to its own end first, and says what it waited for. */
const TEST_LIMIT_MS = 3 * PATIENCE_MS;

/** A project without a number of its own uses that of the run, which `--maxWorkers` can set. */
const SHARED_WORKERS = 0;

const SETUP_FILES = ["test/support/seed.ts", "test/support/process-warnings.ts"];

/** Runs those of the files that need neither a process nor a server. */
function virtualTime(files: string[], options = {}): TestProjectInlineConfiguration {
  return {
    extends: true,
    test: {
      name: "virtual time",
      maxWorkers: SHARED_WORKERS,
      include: files.filter((file) => IN_VIRTUAL_TIME.includes(file)),
      setupFiles: ["test/support/seed-math-random.ts", "test/support/end-outages.ts"],
      isolate: false, // nothing of ours is global, and loading the modules again for each file doubles the time
      ...options,
    },
  };
}

/** Runs the other files. They wait for events, so they tolerate other tests beside them. */
function realTime(files: string[], options = {}): TestProjectInlineConfiguration {
  return {
    extends: true,
    test: {
      name: "real time",
      maxWorkers: SHARED_WORKERS,
      include: without(files, IN_VIRTUAL_TIME),
      globalSetup: ["test/support/programs.ts", "test/support/postgres-template.ts"],
      ...options,
    },
  };
}

const MANUAL_FAULTS = "test/examples/long-running/faults.test.ts";

/** Its scenarios mostly wait for leases to end, so they run at once. Their many processes would stall other files. */
const ALL_AT_ONCE = realTime([MANUAL_FAULTS], {
  name: "all at once",
  maxConcurrency: 20,
  sequence: { groupOrder: 3 },
});

function built(project: TestProjectInlineConfiguration): TestProjectInlineConfiguration {
  return { ...project, plugins: [builtSources()] };
}

function partOfGate(files: string[]): TestProjectInlineConfiguration[] {
  const inFull = without(files, SAMPLED);
  const sampled = virtualTime(without(files, inFull), { name: "sampled", env: SAMPLES });
  return [virtualTime(inFull), sampled, realTime(files)].map(built);
}

const USE_OLDEST_XSTATE = new URL("test/support/use-oldest-xstate.mjs", import.meta.url).href;

/** Runs the files with the oldest supported XState. The processes that they start inherit it through `NODE_OPTIONS`. */
function oldestXState(files: string[]): TestProjectInlineConfiguration[] {
  const env = { NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} --import=${USE_OLDEST_XSTATE}` };
  const resolve = { alias: [{ find: /^xstate(?=$|\/)/, replacement: "xstate-oldest" }] };
  return [
    virtualTime(files, { name: "oldest XState", env }),
    realTime(files, { name: "oldest XState in real time", env }),
  ].map((project) => built({ ...project, resolve }));
}

/** The npm scripts build the package and select one of these with `--mode`. */
const SUITES: Record<string, TestProjectInlineConfiguration[]> = {
  main: partOfGate(QUICK),
  slow: [...partOfGate(without(GATE, QUICK)), ...oldestXState(GATE_ON_OLDEST_XSTATE)],
  fast: [built(virtualTime(ALL))],
  "nats-current": [built(realTime(ON_CURRENT_NATS))],
  "oldest-xstate": oldestXState(ON_OLDEST_XSTATE),
  mutations: [built(realTime(MUTATIONS))],
  release: [
    built(virtualTime([...RELEASE, ...SAMPLED])),
    built(realTime(without(RELEASE, ON_CURRENT_NATS, ON_THE_BUNDLE, [MANUAL_FAULTS]))),
    ALL_AT_ONCE,
    { ...realTime(ON_THE_BUNDLE, { name: "bundle" }), plugins: [builtSources("bundle")] },
    ...oldestXState(ON_OLDEST_XSTATE),
  ],
};

/** Without a mode, vitest runs any file that is named, against the sources. */
const ANY_FILE = [virtualTime(ALL), realTime(without(ALL, [MANUAL_FAULTS])), ALL_AT_ONCE];

export default defineConfig(({ mode }) => {
  if (mode === "fast") process.env["TEST_WITHOUT_SERVERS"] = "1";
  // Node 20 parses these certificates whenever a process starts, for 0.2 s. Only the release tests use a registry.
  if (mode in SUITES && mode !== "release") delete process.env["NODE_EXTRA_CA_CERTS"];
  const reports = process.env["TEST_REPORTS"];
  const report = reports && join(reports, `${mode}-${process.pid}`);
  return {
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
      pool: holdingPool,
      // `.ci/run` adds up the reports of all its runs.
      reporters: report
        ? [
            heldOutputReporter(),
            areaReporter(),
            ["json", { outputFile: `${report}.json` }],
            durationsReporter(`${report}.durations`),
          ]
        : [heldOutputReporter(), areaReporter()],
      sequence: { sequencer: LongestFirst },
      // Node loads the built package itself, as it does for users: that is faster, too, which long simulations need.
      server: { deps: { external: [/\/dist\/(?:src|machines|modules)\//] } },
      projects: SUITES[mode] ?? ANY_FILE,
    },
  };
});
