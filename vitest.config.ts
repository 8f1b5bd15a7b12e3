/**
 * The npm scripts select projects with `--project`. The mode says what the tests run against: the sources by default,
 * and the built modules, which load much faster, with `built`, `no-servers` and `oldest-xstate`.
 */
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { defineConfig, type UserWorkspaceConfig } from "vitest/config";
import { areaReporter } from "./test/support/area-reporter.js";
import { builtSources } from "./test/support/built-sources.js";
import { heldOutputReporter, holdingPool } from "./test/support/held-output.js";
import { PATIENCE_MS, PATIENTLY } from "./test/support/patience.js";
import {
  GATE_ON_OLDEST_XSTATE,
  IN_OWN_PROCESS,
  IN_VIRTUAL_TIME,
  MAIN,
  MUTATIONS,
  ON_CURRENT_NATS,
  ON_OLDEST_XSTATE,
  ON_THE_BUNDLE,
  RELEASE,
  SLOW,
  without,
} from "./test/support/suites.js";

type Project = UserWorkspaceConfig;
type Options = NonNullable<Project["test"]>;

/** Each wait within a test comes to its own end first, and says what it waited for. */
const TEST_LIMIT_MS = 3 * PATIENCE_MS;

const SETUP_FILES = ["test/support/seed.ts", "test/support/process-warnings.ts"];

function project(name: string, include: string[], options: Options): Project {
  return {
    cacheDir: ".vitest-cache",
    test: {
      name,
      include,
      testTimeout: TEST_LIMIT_MS,
      hookTimeout: TEST_LIMIT_MS,
      expect: { poll: PATIENTLY },
      runner: "test/support/skipping-runner.ts",
      setupFiles: SETUP_FILES,
      pool: holdingPool,
      // Node loads the built package itself, as it does for users: that is faster, too, which long simulations need.
      server: { deps: { external: [/\/dist\/(?:src|machines|modules)\//] } },
      ...options,
    },
  };
}

/** For files that need neither a process nor a server. They share their workers, which load each module once. */
function virtualTime(name: string, files: string[], options: Options = {}): Project {
  const setupFiles = [...SETUP_FILES, "test/support/seed-math-random.ts", "test/support/end-outages.ts"];
  return project(name, files, { setupFiles, isolate: false, ...options });
}

/** For the other files. They wait for events, so they tolerate other tests beside them. */
function realTime(name: string, files: string[], options: Options = {}): Project {
  const globalSetup = ["test/support/programs.ts", "test/support/postgres-template.ts"];
  return project(name, files, { globalSetup, ...options });
}

/** Vitest starts the projects in the order of their names, so the tests in virtual time fill the gaps at the end. */
function suite(name: string, files: string[], options: Options = {}): Project[] {
  const inRealTime = without(files, IN_VIRTUAL_TIME);
  const sharing = without(inRealTime, IN_OWN_PROCESS);
  return [
    realTime(`${name} own process`, without(inRealTime, sharing), options),
    realTime(`${name} real time`, sharing, { ...options, isolate: false }),
    virtualTime(`${name} virtual time`, without(files, inRealTime), options),
  ];
}

/** Processes that the files start inherit the oldest supported XState through `NODE_OPTIONS`. */
function oldestXState(name: string, files: string[]): Project {
  const hook = new URL("test/support/use-oldest-xstate.mjs", import.meta.url).href;
  const env = { NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} --import=${hook}` };
  const resolve = { alias: [{ find: /^xstate(?=$|\/)/, replacement: "xstate-oldest" }] };
  return { ...virtualTime(name, files, { env }), resolve };
}

/** Node 20 parses these certificates whenever a process starts, for 0.2 s. Only the release tests use a registry. */
const OFFLINE: Options = { env: { NODE_EXTRA_CA_CERTS: "" } };

/** Its scenarios mostly wait for leases to end, so they run at once. Their many processes would stall other files. */
const MANUAL_FAULTS = ["test/examples/long-running/faults.test.ts"];

function projectsOf(mode: string): Project[] {
  const built = (each: Project): Project => (mode === "test" ? each : { ...each, plugins: [builtSources()] });
  if (mode === "oldest-xstate") return [built(oldestXState("oldest XState", ON_OLDEST_XSTATE))];
  const onModules = [
    ...suite("main", MAIN, OFFLINE),
    ...suite("slow", SLOW, OFFLINE),
    oldestXState("slow with the oldest XState", GATE_ON_OLDEST_XSTATE),
    ...suite("release", without(RELEASE, ON_CURRENT_NATS, ON_THE_BUNDLE, MANUAL_FAULTS)),
    realTime("current NATS", ON_CURRENT_NATS, OFFLINE),
    realTime("mutations", MUTATIONS, OFFLINE),
  ];
  return [
    ...onModules.map(built),
    realTime("release all at once", MANUAL_FAULTS, { maxConcurrency: 20, sequence: { groupOrder: 1 } }),
    { ...realTime("release bundle", ON_THE_BUNDLE), plugins: [builtSources("bundle")] },
  ];
}

export default defineConfig(({ mode }) => {
  if (mode === "no-servers") process.env["TEST_WITHOUT_SERVERS"] = "1";
  // `.ci/run` adds up the reports of all its runs.
  const reports = process.env["TEST_REPORTS"];
  return {
    cacheDir: ".vitest-cache",
    test: {
      // Tests in real time wait as much as they work.
      maxWorkers: availableParallelism() * (mode === "no-servers" ? 1 : 2),
      globalSetup: "test/support/provide-programs.ts",
      silent: "passed-only",
      reporters: [heldOutputReporter(), areaReporter(), ...(reports ? ["json"] : [])],
      ...(reports && { outputFile: join(reports, `${process.pid}.json`) }),
      projects: projectsOf(mode),
    },
  };
});
