import { defineConfig, type TestProjectInlineConfiguration } from "vitest/config";
import { PATIENCE_MS, PATIENTLY } from "./test/support/patience.js";

/** Tests that run processes, servers or connections, or replace the process's timers. They wait for events, so that they bear all others beside them. */
const REAL = [
  "test/{benchmarks,cli,compat,dashboard,examples,nats,package,postgres}/**/*.test.ts",
  "test/supervision/separate-*.test.ts",
  "test/telemetry/traces.test.ts",
  "test/services/tasks/late-result.test.ts",
  "test/time/{batch,long-timers,timing-wheel}.test.ts",
];

/** Each wait within a test comes to its own end first, and says what it waited for. */
const TEST_LIMIT_MS = 3 * PATIENCE_MS;

const VIRTUAL_TIME: TestProjectInlineConfiguration = {
  extends: true,
  test: {
    name: "virtual time",
    include: ["test/**/*.test.ts"],
    exclude: REAL,
    setupFiles: "test/support/seed-math-random.ts",
    isolate: false, // nothing of ours is global, and to load the modules anew for each file took half of the time
    sequence: { groupOrder: 0 },
  },
};

const REAL_TIME: TestProjectInlineConfiguration = {
  extends: true,
  test: {
    name: "real time",
    include: REAL,
    globalSetup: ["test/support/required-programs.ts", "test/support/programs.ts"],
    maxWorkers: "200%", // they wait more than they work
    sequence: { groupOrder: 1 },
  },
};

/** `--mode fast` runs only what needs no server or browser. */
export default defineConfig(({ mode }) => {
  if (mode === "fast") process.env["TEST_WITHOUT_SERVERS"] = "1";
  return {
    // Outside node_modules, which the demo digests: a run must not change what another one reads.
    cacheDir: ".vitest-cache",
    test: {
      testTimeout: TEST_LIMIT_MS,
      hookTimeout: TEST_LIMIT_MS,
      expect: { poll: PATIENTLY },
      maxWorkers: "100%",
      setupFiles: "test/support/seed.ts",
      // Node loads the built package itself, as it does for users: that is faster, too, which long simulations need.
      server: { deps: { external: [/\/dist\/(?:src|machines)\//] } },
      projects: mode === "fast" ? [VIRTUAL_TIME] : [VIRTUAL_TIME, REAL_TIME],
    },
  };
});
