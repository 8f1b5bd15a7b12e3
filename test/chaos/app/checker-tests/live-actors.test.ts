/** The rule of live actors gets pairs of made-up histories: the first keeps the promises, the second breaks one. */
import { expect, it } from "vitest";
import { judge } from "../judge.js";
import { at, fault, runWith, worker } from "./made-up-history.js";
import { type Release, RELEASES } from "../plan.js";
import type { AppRecord, RecordOf } from "../records.js";

type Records = (AppRecord | AppRecord[])[];

const UNAVAILABLE = { code: "ACTOR_UNAVAILABLE", outcome: "notStarted" };

function connect(atMs: number, start: string, process = "r1", tookMs = 10): AppRecord[] {
  return [
    at(atMs, { type: "liveStarting", start, id: "d" }, process),
    at(atMs + tookMs, { type: "liveStarted", start }, process),
  ];
}

function replaced(atMs: number, start: string): AppRecord {
  return at(atMs, { type: "liveEnded", start, end: "replaced" });
}

function applied(atMs: number, number: number): AppRecord {
  return at(atMs, { type: "liveApplied", start: "old", from: "r1", number });
}

function answered(atMs: number, start: string | null, more: Partial<RecordOf<"liveAnswered">> = {}): AppRecord {
  return at(atMs, { id: "d", number: null, calledMs: atMs - 10, start, ...more, type: "liveAnswered" });
}

/** `r2` starts the actor, and is killed after two seconds. */
const KILLED: Records = [
  worker("r2", 0, RELEASES[0] as Release).filter(({ atMs }) => atMs < 2_000),
  connect(1_000, "old", "r2"),
  at(2_000, { type: "gone", replica: "r2" }, "driver"),
];

const ROOT_KILLED = (["fault", "recovered"] as const).map((type) => at(5_000, { type, what: "killRoot" }, "driver"));

const PAIRS: readonly (readonly [message: string, history: (isBroken: boolean) => Records])[] = [
  [
    "new was replaced, but no start was newer",
    (isBroken) => [connect(1_000, "old"), connect(2_000, "new"), replaced(2_020, isBroken ? "new" : "old")],
  ],
  [
    "old still runs beside new",
    (isBroken) => [connect(1_000, "old"), connect(2_000, "new"), replaced(isBroken ? 9_000 : 2_005, "old")],
  ],
  [
    "old still runs beside new",
    (isBroken) => [
      isBroken ? [] : fault(1_500, 8_000),
      connect(1_000, "old"),
      connect(2_000, "new", "r1", 3_000),
      replaced(9_000, "old"),
    ],
  ],
  ["r1/1 was applied twice", (isBroken) => [applied(1_000, 1), applied(1_100, isBroken ? 1 : 2)]],
  ["r1/2 was overtaken", (isBroken) => [applied(1_000, isBroken ? 3 : 1), applied(1_100, 2)]],
  [
    "r1/1 is not true",
    (isBroken) => [
      applied(1_000, 1),
      answered(1_005, null, { number: 1, error: { ...UNAVAILABLE, outcome: isBroken ? "notStarted" : "unknown" } }),
    ],
  ],
  ["r1/1 is not true", (isBroken) => [applied(1_000, isBroken ? 2 : 1), answered(1_005, "old", { number: 1 })]],
  ["old was reported as gone", (isBroken) => [connect(1_000, "old"), answered(6_000, isBroken ? null : "old")]],
  [
    "old was reported as gone",
    (isBroken) => [
      connect(1_000, "old"),
      answered(2_000, "old"),
      isBroken ? ROOT_KILLED : fault(3_000, 5_500),
      answered(6_000, null),
    ],
  ],
  ["old is not reported as gone", (isBroken) => [...KILLED, answered(5_100, isBroken ? "old" : null)]],
  [
    "old is not reported as gone",
    (isBroken) => [...KILLED, answered(9_000, null), answered(isBroken ? 10_000 : 4_000, null, { error: UNAVAILABLE })],
  ],
];

it.each(PAIRS)("finds: %s", (message, history) => {
  const [kept, violated] = [false, true].map((isBroken) => judge(runWith(history(isBroken))).verdicts[9]);
  expect(kept?.violations).toEqual([]);
  expect(kept?.exercised).not.toEqual({});
  expect(violated?.violations.map(({ what }) => what)).toContainEqual(expect.stringContaining(message));
});
