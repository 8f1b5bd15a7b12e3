/** What the comparison needs in order to see the faults of local sessions. */
import { expect, test } from "vitest";
import { PREVIOUS } from "../../compat/releases.js";
import { type Build, CURRENT, loadBuild } from "./builds.js";
import { compareProgram, UNCAUGHT_ERRORS } from "./compare.js";
import { runProgram } from "./programs/program.js";
import type { SitesProgram } from "./programs/sites.js";

/** A site calls the worker in its thread, and has no server until every deadline has passed. */
const IN_AN_OUTAGE: SitesProgram = {
  kind: "sites",
  workers: [{ path: "shop.site.a", hasProcess: false }],
  treeOptions: {},
  siteOptions: {},
  sharesOptions: false,
  tickMs: null,
  caller: "site",
  handlerMs: 1,
  timeoutMs: 1_000,
  load: { count: 10, forMs: 1_000, burst: 1 },
  silenceMs: 40_000,
  replacement: null,
  conditions: {
    delayMs: 1,
    commitMs: 0,
    slowLink: null,
    setbacks: [{ kind: "server outage", processes: ["root", "site", "web"], atMs: 0, forMs: 5_000 }],
  },
};

const current = await loadBuild(CURRENT);

test.each([CURRENT, PREVIOUS])("the build %s has local sessions, which outlast an outage", async (name) => {
  const measures = await runProgram(await loadBuild(name), IN_AN_OUTAGE, 1);
  expect(measures["answers"]?.count).toBe(10);
});

test("the same outage stops the calls of a packed release whose transports are not marked as its own", async () => {
  const { api } = await loadBuild(PREVIOUS);
  const measures = await runProgram({ name: "unmarked", api: { ...api, markAsOwn: () => {} } }, IN_AN_OUTAGE, 1);
  expect(measures["answers"]?.count).toBe(0);
});

const throwing: Build = {
  name: "throwing",
  api: {
    ...current.api,
    createNode: (options) => {
      options.clock?.setTimeout(() => expect.fail("a planted error"), 1_000);
      return current.api.createNode(options);
    },
  },
};

test.for([
  { what: "the newer build is a loss", builds: { older: current, newer: throwing }, outcomes: ["loss"] },
  { what: "both builds is undecided", builds: { older: throwing, newer: throwing }, outcomes: ["undecided"] },
  { what: "the older build is no finding", builds: { older: throwing, newer: current }, outcomes: [] },
])("an uncaught error of $what", async ({ builds, outcomes }) => {
  const { findings } = await compareProgram(builds, 1, IN_AN_OUTAGE);
  const reason = expect.stringContaining("a planted error");
  expect(findings).toMatchObject(outcomes.map((outcome) => ({ measure: UNCAUGHT_ERRORS, outcome, reason })));
});
