/** Each history has one harm during a deploy. A run with faults excuses it, and a run with only deploys must not. */
import { expect, test } from "vitest";
import { judge } from "../judge.js";
import { type Release, RELEASES } from "../plan.js";
import type { AppRecord } from "../records.js";
import { toText } from "../report.js";
import { at, create, execute, fault, runWith, storedTask, worker } from "./made-up-history.js";

type Records = readonly (AppRecord | AppRecord[])[];

/** `r2` replaces `r0`, and `r1` goes on. */
const DEPLOY: Records = [
  worker("r0", 0, RELEASES[0] as Release).filter(({ atMs }) => atMs < 15_000),
  fault(10_000, 20_000, "successorsFirst"),
  worker("r2", 10_000, RELEASES[0] as Release),
  at(12_000, { type: "stopping", replica: "r0" }, "driver"),
  at(15_000, { type: "gone", replica: "r0" }, "driver"),
];

const UNAVAILABLE = { code: "ACTOR_UNAVAILABLE", outcome: "notStarted" };
const JOINED = at(5_000, { type: "roomJoined", guest: "g" });
const STEP = { type: "executed", id: "run", step: "ship", execution: "e" } as const;

const HARMS: Readonly<Record<string, readonly [records: Records, what: string]>> = {
  "a rejected call": [[at(13_000, { type: "rejected", code: "LEASE_LOST" })], "a request of r1 failed"],
  "an unavailable live actor": [
    [at(13_000, { type: "liveAnswered", id: "d", number: null, calledMs: 12_500, start: null, error: UNAVAILABLE })],
    "a request of r1 failed",
  ],
  "an interrupted transaction": [
    [at(13_000, { type: "logged", event: "transaction.interrupted", message: "" })],
    "a request of r1 failed",
  ],
  "a task that runs twice": [
    [create(11_000, "t"), execute(14_000, 14_900, "t", { process: "r0" }), execute(16_000, 16_100, "t")],
    "t t ran 2 times",
  ],
  "a handler that the stop aborts": [
    [
      execute(11_000, 14_010, "s", { process: "r0", outcome: "aborted" }),
      at(14_000, { type: "aborted", execution: "s@11000", reason: "NodeEndedError" }, "r0"),
    ],
    "a stop aborted s",
  ],
  "a gap in a room": [[JOINED, at(13_000, { type: "roomGap", guest: "g" })], "g got a gap"],
  "a missed broadcast": [
    [JOINED, at(13_000, { type: "roomBroadcast", number: 1, calledMs: 12_990 }, "r0")],
    "g missed r0/1",
  ],
  "a lost lock": [[at(13_000, { type: "lockLost" })], "r1 lost a lock that it held"],
  "a warning of the replica that stops": [
    [at(13_000, { type: "logged", event: "machine.dropped", message: "dropped", level: "warn" }, "r0")],
    "r0 logged above info: dropped",
  ],
};

function judgeDeploy(records: Records, hasOnlyDeploys = true): ReturnType<typeof judge> {
  const stored = { tasks: { t: storedTask("completed", "t@16000") } };
  return judge(runWith([...DEPLOY, ...records], stored, { hasOnlyDeploys }));
}

function violationsIn(records: Records, hasOnlyDeploys = true): string[] {
  return judgeDeploy(records, hasOnlyDeploys).verdicts.flatMap(({ violations }) => violations.map(({ what }) => what));
}

test.each(Object.entries(HARMS))("only a run with faults excuses %s", (_, [records, what]) => {
  expect(violationsIn(records, false)).toEqual([]);
  expect(violationsIn(records)).toEqual([what]);
});

test("a step that runs twice breaks the rule", () => {
  expect(violationsIn([at(13_000, STEP, "r0"), at(16_000, STEP)])).toContain("run ship ran 2 times");
});

test("a checkpoint that runs twice breaks the rule", () => {
  const ran = { type: "checkpointRan", id: "survey", sinceMs: 11_000, name: "plan" } as const;
  expect(violationsIn([at(13_000, ran, "r0"), at(16_000, ran)])).toContain("survey plan ran 2 times");
});

test("a process may fail its own calls after its SIGTERM, and any process may log at info", () => {
  const rejected = at(13_000, { type: "rejected", code: "LEASE_LOST" }, "r0");
  expect(violationsIn([rejected, at(13_000, { type: "logged", event: "node.stopping", message: "" })])).toEqual([]);
});

test("the report gives the longest wait of a request", () => {
  const read = (calledMs: number, atMs: number): AppRecord =>
    at(atMs, { type: "liveAnswered", id: "d", number: null, calledMs, start: null });
  const judgement = judgeDeploy([read(12_000, 13_250), read(14_000, 14_010), create(15_000, "t")]);
  expect(toText(judgement)).toContain("longest wait of a request 1.250 s (task 0.001, live actor 1.250)");
});
