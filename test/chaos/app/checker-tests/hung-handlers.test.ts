/** Pairs of made-up histories with code that never returns: the first keeps the two rules, and the second breaks one. */
import { describe, expect, it } from "vitest";
import { judge } from "../judge.js";
import { at, create, execute, fault, runWith, storedTask, worker } from "./made-up-history.js";
import { type Release, RELEASES } from "../plan.js";
import type { AppRecord } from "../records.js";

type Pair = readonly [name: string, promise: number, message: string, history: (isBroken: boolean) => AppRecord[]];
type Details = NonNullable<Parameters<typeof execute>[3]>;

const TIMED_OUT = "TaskRevokedError: it took longer than 1000 ms";
const STEP = { step: "convert", timeoutMs: 1_000 } as const;
const RELEASE = RELEASES[0] as Release;

function hang(fromMs: number, abortMs: number, reason: string, details: Details = {}, work = "t"): AppRecord[] {
  const abort = at(abortMs, { type: "aborted", execution: `${work}@${fromMs}`, reason }, details.process);
  return [...execute(fromMs, 0, work, { attempt: 1, ...details }).slice(0, 1), abort];
}

/** A deploy ends the worker at `goneMs`, two seconds after `t` began to hang there. */
function deploy(
  process: string,
  goneMs: number,
  { isKilled = false, isNamed = true, isStep = false } = {},
): AppRecord[] {
  const reason = isStep ? "WrongStateError: its orchestrator stops" : "NodeEndedError: node has ended";
  const message = `the stop leaves the handler of ${isStep ? "step t/convert" : "task t"} (job) running`;
  return [
    worker(process, 0, RELEASE).filter(({ atMs }) => atMs < goneMs),
    fault(goneMs - 1_000, goneMs + 1, "rollingDeploy"),
    isKilled ? [] : at(goneMs - 900, { type: "stopping", replica: process }, "driver"),
    hang(goneMs - 2_000, goneMs - 100, reason, { process, ...(isStep && { step: "convert" }) }).slice(
      0,
      isKilled ? 1 : 2,
    ),
    isNamed ? at(goneMs - 50, { type: "logged", event: "handler.leftBehind", message }, process) : [],
    at(goneMs, { type: "gone", replica: process }, "driver"),
  ].flat();
}

/** The first attempt starts at 2 s on `r1`, and its grace period ends at 8 s. */
function retried(atMs: number, details: Details, more: AppRecord[] = []): AppRecord[] {
  const task = details.step === undefined ? create(1_900, "t", { timeoutMs: 1_000 }) : [];
  const first = hang(2_000, 3_000, TIMED_OUT, { ...details, process: "r1" });
  return runWith([
    worker("r2", 0, RELEASE),
    task,
    first,
    execute(atMs, atMs + 10, "t", { attempt: 2, ...details }),
    more,
  ]);
}

function afterDeploy(attempt: number, isStep = false): AppRecord[] {
  return execute(20_100, 20_200, "t", { attempt, ...(isStep && { step: "convert" }) });
}

function crashed(interruptions: number, more: AppRecord[]): AppRecord[] {
  const tasks = { t: storedTask("completed", "t@20100", interruptions) };
  return runWith([create(17_900, "t"), more, afterDeploy(1)], { tasks });
}

function hookTimeout(hook: string, process = "r2"): AppRecord {
  const message = `the hook ${hook} failed: its end did not happen within 900 ms`;
  return at(19_900, { type: "logged", event: "user.failed", message, code: "WAIT_TIMED_OUT" }, process);
}

const HANDOVER_TIMEOUT = hookTimeout("services");

function stall(atMs: number, process = "r2"): AppRecord {
  return at(atMs, { type: "logged", event: "node.stalled", message: "" }, process);
}

function leading(atMs: number, process: string): AppRecord {
  return at(atMs, { type: "logged", event: "app.leading", message: "" }, process);
}

const STARVED = [stall(19_800), HANDOVER_TIMEOUT];

const PAIRS: readonly Pair[] = [
  ...[false, true].flatMap((isStep): Pair[] => [
    [
      `a stop uses up no attempt of a ${isStep ? "step" : "task"}`,
      11,
      "the stop of r2 used up an attempt of t",
      (isBroken) => runWith([deploy("r2", 20_000, { isStep }), afterDeploy(isBroken ? 2 : 1, isStep)]),
    ],
    [
      `a stop names the ${isStep ? "step" : "task"} that it leaves`,
      11,
      "r2 left t running without a warning",
      (isBroken) => runWith([deploy("r2", 20_000, { isStep, isNamed: !isBroken })]),
    ],
  ]),
  [
    "a timeout that was due before the stop uses up an attempt",
    11,
    "the stop of r2 used up an attempt of t",
    (isBroken) =>
      runWith([create(17_900, "t", { timeoutMs: isBroken ? 6_000 : 1_000 }), deploy("r2", 20_000), afterDeploy(2)]),
  ],
  ["a stop is no crash", 11, "count as 1 crashes", (isBroken) => crashed(Number(isBroken), deploy("r2", 20_000))],
  [
    "a kill is a crash",
    11,
    "count as 1 crashes",
    (isBroken) => crashed(1, deploy("r2", 20_000, { isKilled: !isBroken })),
  ],
  [
    "a stop without a database may be a crash",
    11,
    "count as 1 crashes",
    (isBroken) => crashed(1, [...fault(isBroken ? 1_000 : 15_000, isBroken ? 2_000 : 18_500), ...deploy("r2", 20_000)]),
  ],
  ...[
    { flaw: "without a stall", rest: [HANDOVER_TIMEOUT] },
    { flaw: "without a timeout", rest: [stall(19_800)] },
    { flaw: "with a stall before the stop", rest: [stall(17_000), HANDOVER_TIMEOUT] },
    { flaw: "with a stall after the timeout", rest: [HANDOVER_TIMEOUT, stall(19_950)] },
    { flaw: "with a bystander's stall", rest: [stall(19_800, "r1"), HANDOVER_TIMEOUT] },
    { flaw: "with another hook's timeout", rest: [stall(19_800), hookTimeout("http")] },
    { flaw: "with another replica's timeout", rest: [stall(19_800), hookTimeout("services", "r1")] },
  ].map(({ flaw, rest }): Pair => [
    `a stop on a starved machine may be a crash, but not ${flaw}`,
    11,
    "count as 1 crashes",
    (isBroken) => crashed(1, [...deploy("r2", 20_000), ...(isBroken ? rest : STARVED)]),
  ]),
  [
    "a stall of the root may make a stop a crash, but not that of a former root",
    11,
    "count as 1 crashes",
    (isBroken) => {
      const roots = [leading(100, "r1"), ...(isBroken ? [leading(5_000, "r2")] : [])];
      return crashed(1, [...deploy("r2", 20_000), ...roots, stall(19_800, "r1"), HANDOVER_TIMEOUT]);
    },
  ],
  ...[
    { promise: 11, message: "count as 2 crashes" },
    { promise: 2, message: "t counts 2 crashes" },
  ].map(({ promise, message }): Pair => [
    `a stop on a starved machine is at most one crash for promise ${promise}`,
    promise,
    message,
    (isBroken) => crashed(isBroken ? 2 : 1, [...deploy("r2", 20_000), ...STARVED]),
  ]),
  [
    "only kills let a task run alone",
    3,
    "u was due for",
    (isBroken) =>
      runWith([
        deploy("r2", 4_000, { isKilled: !isBroken }),
        deploy("r3", 7_000, { isKilled: !isBroken }),
        execute(7_100, 30_000, "t"),
        create(12_000, "u"),
        execute(30_000, 30_100, "u"),
      ]),
  ],
  ...[{}, STEP].flatMap((details: Details): Pair[] => [
    [
      `another replica waits for the grace period of a ${details.step === undefined ? "task" : "step"}`,
      11,
      "t started again within its timeout and grace period",
      (isBroken) => retried(isBroken ? 7_000 : 8_000, { ...details, process: "r2" }),
    ],
    [
      `the same replica waits for the grace period of a ${details.step === undefined ? "task" : "step"}`,
      2,
      "r1 ran two copies of t",
      (isBroken) => retried(isBroken ? 7_000 : 8_000, details),
    ],
  ]),
  [
    "another replica need not wait if the lease may be lost",
    11,
    "t started again within",
    (isBroken) => retried(7_000, { process: "r2" }, isBroken ? [] : fault(3_500, 6_500)),
  ],
  [
    "a timeout may have begun during the start of its replica",
    2,
    "r2 ran two copies of t",
    (isBroken) => {
      const ready = worker("r2", 0, RELEASE).map((each) =>
        each.type === "ready" && !isBroken ? { ...each, atMs: 2_000 } : each,
      );
      const details = { ...STEP, process: "r2" };
      return runWith([ready, hang(2_000, 3_000, TIMED_OUT, details), execute(6_500, 6_600, "t", details)]);
    },
  ],
  [
    "a run goes on after the grace period",
    11,
    "was not repeated",
    (isBroken) => retried(isBroken ? 12_000 : 9_000, STEP),
  ],
  [
    "the queue goes on after the grace period",
    3,
    "u was due for",
    (isBroken) => {
      const hung = ["a", "b", "c", "d", "e"].flatMap((work) => [
        ...create(1_900, work, { timeoutMs: 1_000 }),
        ...hang(2_000, 3_000, TIMED_OUT, {}, work),
      ]);
      return runWith([hung, create(2_100, "u"), execute(isBroken ? 12_000 : 9_000, 12_100, "u")]);
    },
  ],
];

describe.each(PAIRS)("%s", (_, promise, message, history) => {
  const violationsIn = (records: AppRecord[]) =>
    judge(records).verdicts[promise - 1]?.violations.map(({ what }) => what);

  it("accepts what the rule allows", () => {
    expect(violationsIn(history(false))).toEqual([]);
  });

  it("reports what the rule forbids", () => {
    expect(violationsIn(history(true))).toEqual([expect.stringContaining(message)]);
  });
});
