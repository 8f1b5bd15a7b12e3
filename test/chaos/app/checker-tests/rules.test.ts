/** Each rule gets pairs of made-up histories that differ in one point: the first keeps its promise, the second breaks it. */
import { describe, expect, it } from "vitest";
import { judge, unexercisedIn } from "../judge.js";
import {
  at,
  create,
  enter,
  execute,
  fault,
  inOutage,
  leave,
  runWith,
  storedTask,
  visitOf,
  worker,
} from "./made-up-history.js";
import { type Release, RELEASES } from "../plan.js";
import { type AppRecord, receiptOf } from "../records.js";

type Pair = readonly [message: string, history: (isBroken: boolean) => AppRecord[]];

const LANE = { limitKey: "lane", isOrdered: true };
const TASK = visitOf("v", "task", 1_000);
const RUN = visitOf("v", "run", 1_000);
const POST = visitOf("v", "post", 1_000);
const NEWER = RELEASES[1] as Release;
const retryAll = (atMs: number): AppRecord => at(atMs, { type: "operating", action: "retryAll", target: "" });

/** Forty tasks of one priority start one after another, from 5 s on. */
function campaign(priority: number, createdMs: number): AppRecord[] {
  return Array.from({ length: 40 }, (_, place) => [
    ...create(createdMs, `c${place}`, { campaign: "c", limitKey: "c", priority }),
    ...execute(5_000 + 100 * place, 5_090 + 100 * place, `c${place}`),
  ]).flat();
}

/** An account has applied the event `e` by the first second. */
function withEvent(records: readonly AppRecord[][]): AppRecord[] {
  const calls = (["submitted", "acknowledged"] as const).map((type) => at(1_000, { type, work: "event", id: "e" }));
  return runWith([calls, ...records], { events: ["e"], notes: ["e"] });
}

const receipt = (fromMs: number, event = "e"): AppRecord[] => execute(fromMs, fromMs + 100, receiptOf(event));

const PAIRS: Record<number, readonly Pair[]> = {
  1: [
    ["no handler has finished receipt of e", (isBroken) => withEvent(isBroken ? [] : [receipt(1_100)])],
    [
      "receipt of f ran, but its step is not stored",
      (isBroken) => withEvent([receipt(1_100), isBroken ? receipt(1_300, "f") : []]),
    ],
    [
      "receipt of e was created twice",
      (isBroken) => withEvent([receipt(1_100), execute(2_000, 2_100, receiptOf("e"), isBroken ? { id: "other" } : {})]),
    ],
    [
      "t is gone, and no handler has finished it",
      (isBroken) => runWith([create(1_000, "t"), isBroken ? [] : execute(1_100, 1_200, "t")]),
    ],
    [
      "t has not ended: running",
      (isBroken) =>
        runWith([create(1_000, "t"), execute(1_100, 1_200, "t")], {
          tasks: { t: storedTask(isBroken ? "running" : "completed") },
        }),
    ],
    [
      "t exists, but its transaction did not commit",
      (isBroken) =>
        runWith([create(1_000, "t", { inTransaction: true }).slice(0, 2), isBroken ? execute(1_100, 1_200, "t") : []]),
    ],
    [
      "the backlog still has 1 rows",
      (isBroken) =>
        runWith([create(1_000, "t"), execute(1_100, 1_200, "t")], { backlog: { counted: 0, rows: isBroken ? 1 : 0 } }),
    ],
    [
      "t is missing in the view",
      (isBroken) => {
        const stored = { viewDifferences: isBroken ? ["t is missing in the view"] : [] };
        return runWith([create(1_000, "t"), execute(1_100, 1_200, "t")], stored);
      },
    ],
    [
      "a bug",
      (isBroken) =>
        runWith([
          create(1_000, "t"),
          execute(1_100, 1_200, "t"),
          isBroken ? at(2_000, { type: "failed", what: "a bug" }) : [],
        ]),
    ],
    [
      "t is missing after the restore",
      (isBroken) => {
        const before = runWith([
          create(1_000, "t"),
          at(1_500, { type: "backingUp", how: "" }),
          at(1_600, { type: "backedUp", how: "" }),
          execute(2_000, 2_100, "t"),
        ]);
        const again = isBroken ? [] : execute(62_000, 62_100, "t");
        return [
          ...before,
          at(61_000, { type: "restoring", how: "" }),
          ...again,
          { ...(before.at(-1) as AppRecord), atMs: 63_000 },
        ];
      },
    ],
  ],
  2: [
    [
      "r1 ran two copies of t",
      (isBroken) =>
        runWith([fault(2_000, 8_000), execute(1_000, 20_000, "t"), isBroken ? execute(9_000, 21_000, "t") : []]),
    ],
    [
      "t ran again without a failure or a fault",
      (isBroken) =>
        runWith([
          execute(1_000, 1_100, "t", { outcome: isBroken ? "returned" : "failed" }),
          execute(2_000, 2_100, "t"),
        ]),
    ],
    [
      "the result of t was dropped, with no other worker",
      (isBroken) =>
        inOutage(
          runWith([fault(2_000, 8_000), execute(1_000, 5_000, "t"), isBroken ? execute(9_000, 9_100, "t") : []]),
        ),
    ],
    [
      "t ran again after it had completed",
      (isBroken) =>
        inOutage(
          runWith([
            fault(2_000, 8_000),
            execute(1_000, 1_100, "t"),
            isBroken ? at(1_500, { type: "settled", work: "t" }) : [],
            execute(9_000, 9_100, "t", { process: "r2" }),
          ]),
        ),
    ],
    [
      "ran with the tokens 1,1",
      (isBroken) =>
        runWith([
          execute(1_000, 1_100, "t", { token: 1, outcome: "failed" }),
          execute(2_000, 2_100, "t", { token: isBroken ? 1 : 2 }),
        ]),
    ],
    [
      "t has the result of t@1000",
      (isBroken) =>
        runWith([create(900, "t"), execute(1_000, 1_100, "t", { outcome: "failed" }), execute(2_000, 2_100, "t")], {
          tasks: { t: storedTask("completed", isBroken ? "t@1000" : "t@2000") },
        }),
    ],
    [
      "t counts 1 crashes, but its process r1 has not ended",
      (isBroken) =>
        runWith([create(900, "t"), fault(2_000, 8_000), execute(1_000, 20_000, "t")], {
          tasks: { t: storedTask("completed", "t@1000", isBroken ? 1 : 0) },
        }),
    ],
    [
      "u counts 1 crashes, but its process r1 has not ended",
      (isBroken) =>
        runWith(
          [
            worker("r2", 0, RELEASES[0] as Release),
            create(2_500, "u"),
            fault(2_000, 8_000, isBroken ? "databaseDown" : "freezeStandby"),
            execute(7_000, 7_100, "u"),
            at(59_000, { type: "stopping", replica: "r2" }, "driver"),
            at(59_900, { type: "gone", replica: "r2" }, "driver"),
          ],
          { tasks: { u: storedTask("completed", "u@7000", 1) } },
        ),
    ],
  ],
  3: [
    [
      "t was due for 28999 calm ms beside an idle slot",
      (isBroken) =>
        runWith([
          create(1_000, "t"),
          at(5_000, { type: "explained", work: "t", explanation: "limited: by its key" }),
          at(8_000, {
            type: "explained",
            work: "t",
            explanation: isBroken ? "limited: by its key" : "limited: keysMax",
          }),
          execute(30_000, 30_100, "t"),
          create(31_000, "prompt"),
          execute(31_100, 31_200, "prompt"),
        ]),
    ],
    [
      "r1 ran 3 receipts at once",
      (isBroken) => withEvent([receipt(1_100), receipt(1_110, "f"), receipt(isBroken ? 1_120 : 1_205, "g")]),
    ],
    ["receipt of e waited while its own slots were idle", (isBroken) => withEvent([receipt(isBroken ? 9_000 : 1_100)])],
    [
      "t was due for 28999 calm ms beside an idle slot",
      (isBroken) => runWith([create(1_000, "t"), execute(isBroken ? 30_000 : 1_100, 30_100, "t")]),
    ],
    [
      "tasks of the other priority started while urgent waited",
      (isBroken) =>
        runWith([
          campaign(0, 4_000),
          create(5_050, "urgent", { campaign: "c", limitKey: "c", priority: 9 }),
          isBroken ? execute(9_000, 9_005, "urgent") : execute(5_192, 5_195, "urgent"),
        ]),
    ],
    [
      "tasks of the other priority started while old waited",
      (isBroken) =>
        runWith([
          create(3_000, "old", { campaign: "c", limitKey: "c", priority: 0 }),
          campaign(9, 4_500),
          isBroken ? execute(9_000, 9_005, "old") : execute(5_192, 5_195, "old"),
        ]),
    ],
    [
      "the application stalled",
      (isBroken) =>
        runWith([
          create(1_000, "t"),
          execute(1_100, 1_200, "t"),
          isBroken ? at(5_000, { type: "stalled", what: "" }) : [],
        ]),
    ],
  ],
  4: [
    [
      "b overtook a",
      (isBroken) =>
        runWith([
          create(1_000, "a", LANE),
          create(1_010, "b", { ...LANE, taskType: "mail", inTransaction: true }),
          execute(1_100, 1_200, isBroken ? "b" : "a"),
          execute(1_300, 1_400, isBroken ? "a" : "b"),
        ]),
    ],
    [
      "b overtook a",
      (isBroken) =>
        runWith([
          create(1_000, "a", LANE),
          create(1_010, "b", LANE),
          execute(1_100, 1_200, "a", { outcome: "aborted" }),
          execute(1_300, 1_400, isBroken ? "b" : "a"),
          execute(1_500, 1_600, isBroken ? "a" : "b"),
        ]),
    ],
  ],
  5: [
    [
      "b took the id x from a",
      (isBroken) =>
        runWith([
          create(1_000, "a", { sharedId: "x", inTransaction: true }),
          create(1_010, "b", { sharedId: "x" }, isBroken),
          execute(1_100, 1_200, isBroken ? "b" : "a"),
        ]),
    ],
  ],
  6: [
    [
      "p timed out, although v came",
      (isBroken) =>
        runWith([
          enter(TASK),
          execute(1_100, 1_200, "v"),
          at(1_300, { type: "settled", work: "v" }),
          leave(9_000, TASK, isBroken ? "timeout" : "done"),
        ]),
    ],
    [
      "p took v, although it came",
      (isBroken) =>
        runWith([enter(TASK), execute(1_100, 5_000, "v"), leave(9_000, TASK, isBroken ? "done" : "timeout")]),
    ],
    [
      "p timed out, although v came",
      (isBroken) =>
        runWith([
          enter(POST),
          at(1_100, { type: "begun", id: "v" }),
          at(1_200, { type: "committed", id: "v" }),
          leave(9_000, POST, isBroken ? "timeout" : "done"),
        ]),
    ],
  ],
  7: [
    [
      "v started after p had given it up",
      (isBroken) =>
        runWith([
          enter(TASK),
          execute(1_100, 1_200, "v", { outcome: "failed" }),
          leave(1_300, TASK, "error"),
          retryAll(9_000),
          isBroken ? execute(9_100, 9_200, "v") : [],
        ]),
    ],
    [
      "v was not undone after p had given it up",
      (isBroken) =>
        runWith([
          enter(RUN),
          execute(1_100, 1_200, "v", { step: "hold" }),
          execute(1_300, 1_400, "v", { step: "dispatch", outcome: "failed" }),
          execute(1_500, 1_600, "v", { step: "release" }),
          retryAll(2_000),
          execute(2_100, 2_200, "v", { step: "hold" }),
          execute(2_300, 4_000, "v", { step: "dispatch" }),
          at(3_000, { type: "operated", action: "deleteActor", target: "p", calledMs: 2_990 }),
          isBroken ? [] : execute(4_100, 4_200, "v", { step: "release" }),
        ]),
    ],
    [
      "p started the run of w before the run of v was undone",
      (isBroken) =>
        runWith([
          enter(RUN),
          leave(2_000, RUN, "event"),
          enter(visitOf("w", "run", 2_000)),
          execute(2_100, 3_000, "v", { step: "release" }),
          execute(isBroken ? 2_200 : 3_100, 3_200, "w", { step: "hold" }),
        ]),
    ],
  ],
  8: [
    [
      "p still waits: its task is gone",
      (isBroken) =>
        runWith([enter(TASK), fault(2_000, 8_000), isBroken ? [] : leave(9_000, TASK, "done")], {
          waiting: isBroken ? [{ id: "p", visit: "v", why: "its task is gone" }] : [],
        }),
    ],
  ],
  9: [
    [
      "r1 saw 2000, but r2 started last",
      (isBroken) =>
        runWith([
          worker("r2", 10_000, NEWER),
          at(20_010, { type: "sawLimit", valueBytesMax: isBroken ? 2_000 : NEWER.valueBytesMax, calledMs: 20_000 }),
        ]),
    ],
    [
      "r1 saw 3000, but r2 started last, and null applies",
      (isBroken) =>
        runWith([
          worker("r2", 10_000, NEWER),
          at(15_000, { type: "operating", action: "removeSchedule", target: "" }),
          at(15_010, { type: "operated", action: "removeSchedule", target: "", calledMs: 15_000 }),
          at(20_010, { type: "sawSchedule", everyMs: isBroken ? NEWER.everyMs : null, calledMs: 20_000 }),
        ]),
    ],
  ],
};

describe.each(Object.entries(PAIRS))("the rule of promise %s", (promise, pairs) => {
  const verdictOn = (records: AppRecord[]) => judge(records).verdicts[Number(promise) - 1];

  it.each(pairs)("finds: %s", (message, history) => {
    expect(verdictOn(history(false))?.violations).toEqual([]);
    expect(verdictOn(history(false))?.exercised).not.toEqual({});
    expect(verdictOn(history(true))?.violations.map(({ what }) => what)).toContainEqual(
      expect.stringContaining(message),
    );
  });
});

it("accepts both results of a race with a deadline, and counts it", () => {
  for (const cause of ["done", "timeout"] as const) {
    const { verdicts } = judge(runWith([enter(TASK), execute(1_100, 3_000, "v"), leave(3_010, TASK, cause)]));
    expect(verdicts[5]).toMatchObject({ promise: 6, violations: [], undecided: 1 });
  }
});

it("reports that a run without work has exercised no promise", () => {
  expect(unexercisedIn([judge(runWith([]))])).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14]);
});
