/** Each excuse of the rules gets pairs of made-up histories: the promise allows the first, and forbids the second. */
import { describe, expect, it } from "vitest";
import { judge } from "../judge.js";
import { at, create, enter, execute, fault, leave, runWith, visitOf, worker } from "./made-up-history.js";
import { type Release, RELEASES } from "../plan.js";
import { type AppRecord, receiptOf, type TaskSpec } from "../records.js";

type Pair = readonly [name: string, history: (isBroken: boolean) => AppRecord[]];

const LANE = { limitKey: "lane", isOrdered: true };
const TIMED_OUT = "TaskRevokedError: task p was taken back: it took longer than 450 ms";
const LEASE_LOST = "LeaseLostError: the lease was lost";
const KEYS_MAX = "7 tasks wait behind keys beyond keysMax: raise the backlog's keysMax";

function itJudges(promise: number, message: string, pairs: readonly Pair[]): void {
  const violationsIn = (records: AppRecord[]) =>
    judge(records).verdicts[promise - 1]?.violations.map(({ what }) => what);

  describe.each(pairs)("%s", (_, history) => {
    it("excuses what the promise allows", () => {
      expect(violationsIn(history(false))).toEqual([]);
    });

    it("reports what the promise forbids", () => {
      expect(violationsIn(history(true))).toEqual([expect.stringContaining(message)]);
    });
  });
}

/** An attempt of the task `p` on `r2`, whose signal aborts after 450 ms. */
function aborted(fromMs: number, reason: string): AppRecord[] {
  return [
    ...execute(fromMs, fromMs + 460, "p", { process: "r2", outcome: "aborted" }),
    at(fromMs + 450, { type: "aborted", execution: `p@${fromMs}`, reason }, "r2"),
  ];
}

function secondWorkerUntil(goneMs: number): AppRecord[] {
  const records = worker("r2", 0, RELEASES[0] as Release).filter(({ atMs }) => atMs < goneMs);
  return [...records, at(goneMs, { type: "gone", replica: "r2" }, "driver")];
}

/** The worker `r2` loses its lease twice while it runs `p`, and is gone at 4 s. The run is calm from 8.5 s on. */
function lostTwice(reason = LEASE_LOST): AppRecord[] {
  return [...secondWorkerUntil(4_000), ...fault(1_000, 4_000), ...aborted(1_000, reason), ...aborted(2_000, reason)];
}

function waiting(fromMs: number, toMs: number, more: Partial<TaskSpec> = {}): AppRecord[] {
  return [...create(fromMs, "t", more), ...execute(toMs, toMs + 100, "t")];
}

function heldUp(atMs: number, message: string): AppRecord {
  return at(atMs, { type: "logged", event: "tasks.heldUp", message });
}

function noRoomFor(type: string): string {
  const reason = `the tasks in memory have reached tasksMax (200) and leave little room for the type ${type}`;
  return `7 due tasks stay in the backlog, because ${reason}: cancel tasks, or raise tasksMax`;
}

/** The receipt of an event at 1 s starts at 30 s. */
function lateReceipt(line: AppRecord): AppRecord[] {
  const acknowledged = at(1_000, { type: "acknowledged", work: "event", id: "e" });
  return runWith([acknowledged, line, execute(30_000, 30_100, receiptOf("e"))]);
}

describe("a task that runs alone", () => {
  itJudges(3, "t was due for", [
    [
      "has lost its process twice, and has not just timed out without a fault",
      (isBroken) => {
        const timeouts = [
          worker("r2", 0, RELEASES[0] as Release),
          aborted(1_000, TIMED_OUT),
          aborted(2_000, TIMED_OUT),
        ];
        return runWith([...(isBroken ? timeouts : [lostTwice()]), execute(2_900, 30_000, "p"), waiting(3_000, 30_000)]);
      },
    ],
    [
      "has not just left handlers behind that never end",
      (isBroken) => {
        const hung = [1_000, 2_000].flatMap((atMs) => aborted(atMs, TIMED_OUT)).filter(({ type }) => type !== "ended");
        const before = isBroken ? [...worker("r2", 0, RELEASES[0] as Release), ...hung] : lostTwice();
        return runWith([before, execute(2_900, 30_000, "p"), waiting(3_000, 30_000)]);
      },
    ],
    [
      "has not just timed out during a fault",
      (isBroken) =>
        runWith([lostTwice(isBroken ? TIMED_OUT : LEASE_LOST), execute(5_000, 30_000, "p"), waiting(9_000, 30_000)]),
    ],
    [
      "holds others up for 30 seconds at most",
      (isBroken) => runWith([lostTwice(), execute(5_000, 50_000, "p"), waiting(9_000, isBroken ? 50_000 : 35_000)]),
    ],
    [
      "holds up only its own replica",
      (isBroken) =>
        runWith([
          lostTwice(),
          isBroken ? worker("r3", 0, RELEASES[0] as Release) : [],
          execute(5_000, 30_000, "p"),
          waiting(9_000, 30_000),
        ]),
    ],
    [
      "holds up its own key on other replicas while it waits",
      (isBroken) =>
        runWith([
          lostTwice(),
          worker("r3", 0, RELEASES[0] as Release),
          create(900, "p", { limitKey: isBroken ? "other" : "lane" }),
          execute(500, 30_000, "other"),
          execute(30_000, 30_100, "p"),
          waiting(9_000, 30_100, LANE),
        ]),
    ],
    [
      "waits only while another handler runs",
      (isBroken) =>
        runWith([
          lostTwice(),
          execute(500, isBroken ? 9_000 : 30_000, "other"),
          execute(30_000, 30_100, "p"),
          waiting(9_000, 30_100),
        ]),
    ],
    [
      "holds nothing up before its second loss",
      (isBroken) =>
        runWith([
          secondWorkerUntil(isBroken ? 26_000 : 4_000),
          fault(1_000, 2_000),
          aborted(1_000, LEASE_LOST),
          execute(6_000, 30_000, "other"),
          fault(isBroken ? 25_000 : 2_500, isBroken ? 26_000 : 3_500),
          aborted(isBroken ? 25_000 : 2_500, LEASE_LOST),
          execute(30_000, 30_100, "p"),
          waiting(9_000, 30_100),
        ]),
    ],
  ]);
});

describe.each([{ inTransaction: true }, { isConnected: true }] as const)("a task in the inbox, with %o", (how) => {
  itJudges(4, "b overtook a", [
    [
      "is overtaken only by a task that was due before, however long a fault keeps the root from reading it",
      (isBroken) =>
        runWith([
          fault(1_100, 14_000),
          create(500, "b", { ...LANE, dueMs: isBroken ? 1_500 : 800 }),
          create(1_000, "a", { ...LANE, ...how }),
          execute(15_100, 15_200, "b"),
          execute(15_300, 15_400, "a"),
        ]),
    ],
  ]);
});

describe("a task whose transaction commits late", () => {
  const committedAt3s = (calledMs: number): AppRecord[] => [
    ...create(calledMs, "a", { ...LANE, inTransaction: true }).slice(0, 2),
    at(3_000, { type: "committing", id: "a" }),
    at(3_001, { type: "committed", id: "a" }),
  ];
  const starts = [...execute(4_000, 4_100, "a"), ...execute(4_200, 4_300, "b")];

  itJudges(4, "a overtook b", [
    [
      "precedes only a delayed task that became due after its call",
      (isBroken) =>
        runWith([create(500, "b", { ...LANE, dueMs: 2_000 }), committedAt3s(isBroken ? 2_500 : 1_000), starts]),
    ],
    [
      "precedes no task that was due at once",
      (isBroken) =>
        runWith([create(1_500, "b", isBroken ? LANE : { ...LANE, dueMs: 2_000 }), committedAt3s(1_000), starts]),
    ],
  ]);
});

describe("the warning tasks.heldUp", () => {
  itJudges(3, "t was due for", [
    [
      "must name a bound",
      (isBroken) => runWith([waiting(1_000, 30_000), heldUp(2_000, isBroken ? "anything" : noRoomFor("job"))]),
    ],
    [
      "must name the task's type for tasksMax",
      (isBroken) => runWith([waiting(1_000, 30_000), heldUp(2_000, noRoomFor(isBroken ? "mail" : "job"))]),
    ],
    [
      "may name the type of an earlier task with the same key",
      (isBroken) =>
        runWith([
          create(900, "earlier", { taskType: "mail", limitKey: isBroken ? "other" : "lane" }),
          execute(29_800, 29_900, "earlier"),
          waiting(1_000, 30_000, LANE),
          heldUp(2_000, noRoomFor("mail")),
        ]),
    ],
    [
      "applies keysMax only to a task with a key",
      (isBroken) => runWith([waiting(1_000, 30_000, isBroken ? {} : LANE), heldUp(2_000, KEYS_MAX)]),
    ],
    [
      "does not explain the time before it",
      (isBroken) => runWith([waiting(1_000, 30_000, LANE), heldUp(isBroken ? 29_000 : 2_000, KEYS_MAX)]),
    ],
  ]);

  itJudges(3, "receipt of e waited", [
    [
      "must name the type of a receipt",
      (isBroken) => lateReceipt(heldUp(2_000, noRoomFor(isBroken ? "job" : "receipt"))),
    ],
    [
      "explains a receipt's wait for a minute",
      (isBroken) => lateReceipt(heldUp(isBroken ? -50_000 : 500, noRoomFor("receipt"))),
    ],
  ]);
});

describe("a given-up run that is not undone", () => {
  const visit = visitOf("v", "run", 1_000);
  const hold = [enter(visit), ...execute(1_100, 1_200, "v", { step: "hold" })];
  const dispatch = (toMs: number) => execute(1_300, toMs, "v", { step: "dispatch" });
  const deletion = at(3_000, { type: "operated", action: "deleteActor", target: "p", calledMs: 2_990 });
  const exit = leave(2_000, visit, "event");

  itJudges(7, "v was not undone", [
    [
      "it completed before its actor was deleted",
      (isBroken) => runWith([hold, dispatch(isBroken ? 4_000 : 1_400), deletion]),
    ],
    ["its first step may not have been stored", (isBroken) => runWith([hold, isBroken ? dispatch(1_400) : [], exit])],
    [
      "no calm time has followed",
      (isBroken) => runWith([hold, dispatch(1_400), exit, fault(2_100, isBroken ? 9_000 : 59_000)]),
    ],
  ]);
});

describe("a finished task that runs again during a fault", () => {
  const repeatedWith = (...more: (AppRecord | AppRecord[])[]): AppRecord[] =>
    runWith([
      execute(5_000, 5_100, "t"),
      fault(4_000, 20_000),
      execute(15_000, 15_100, "t", { process: "r2" }),
      ...more,
    ]);
  const withoutBeats = (fromMs: number, toMs: number): AppRecord[] =>
    repeatedWith().filter(({ type, atMs }) => type !== "beat" || atMs < fromMs || atMs > toMs);
  const lost = at(5_050, { type: "aborted", execution: "t@5000", reason: LEASE_LOST });

  itJudges(2, "t ran again, although its result had reached the root", [
    ["its replica lost the root right after the end", (isBroken) => withoutBeats(isBroken ? 6_500 : 5_500, 12_000)],
    ["its replica was cut off until the end", (isBroken) => withoutBeats(1_000, isBroken ? 4_000 : 5_000)],
    ["its replica had lost its lease", (isBroken) => repeatedWith(isBroken ? [] : lost)],
    ["it may have timed out", (isBroken) => repeatedWith(create(4_500, "t", { timeoutMs: isBroken ? 5_000 : 100 }))],
  ]);
});
