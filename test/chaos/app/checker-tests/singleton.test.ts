/** The rule of the singleton gets pairs of made-up histories: the first keeps the promises, the second breaks one. */
import { expect, it } from "vitest";
import { judge } from "../judge.js";
import { at, fault, runWith, worker } from "./made-up-history.js";
import { type Release, RELEASES } from "../plan.js";
import type { AppRecord } from "../records.js";

const END_MS = 60_000;
const OVERLAP = "the singleton ran on r1 and r2 at once";
const NONE = "no replica ran the singleton";

function runs(process: string, token: number, fromMs: number, toMs = END_MS): AppRecord[] {
  return Array.from({ length: (toMs - fromMs) / 100 }, (_, place) =>
    at(fromMs + 100 * place, { type: "singletonWrote", generation: fromMs, token }, process),
  );
}

function historyOf(...records: AppRecord[][]): AppRecord[] {
  return runWith([at(1, { type: "singletonDeclared" }), worker("r2", 0, RELEASES[0] as Release), ...records]);
}

function frozen(replica: string, fromMs: number, toMs: number, records: AppRecord[]): AppRecord[] {
  return records.filter(({ process, atMs }) => process !== replica || atMs <= fromMs || atMs >= toMs);
}

/** No write through the root succeeds in the five seconds around the takeover. */
function cutOff(records: AppRecord[]): AppRecord[] {
  return records.filter(({ type, atMs }) => type !== "beat" || atMs < 6_000 || atMs > 11_000);
}

/** `r2` takes over after ten seconds. */
function takeover(oldEndMs: number, token = 2): AppRecord[] {
  return historyOf(runs("r1", 1, 0, oldEndMs), runs("r2", token, 10_000));
}

const FROZEN_LEADER = frozen("r1", 6_000, 11_000, takeover(11_200));
const BRIEFLY_FROZEN = frozen("r1", 9_600, 10_300, takeover(10_400));
const RESTARTED = historyOf(runs("r1", 1, 0, 10_000), runs("r1", 1, 10_000));
const LATE_START = historyOf(
  runs("r2", 1, 0, 9_000),
  runs("r2", 3, 10_000, 10_900),
  runs("r1", 2, 11_000, 11_100),
  runs("r2", 3, 11_200),
);
const resumesAt = (atMs: number): AppRecord[] =>
  historyOf(runs("r1", 1, 0, 10_000), fault(10_000, 20_000), runs("r2", 2, atMs));

/** `r1` has the token 5, and writes until it is killed for the restore. */
function restoredWith(token: number, ...more: AppRecord[]): AppRecord[] {
  const restoring = at(END_MS + 50, { type: "restoring", how: "pg_dump" }, "driver");
  return historyOf(runs("r1", 5, 0, END_MS + 200), [restoring], runs("r3", token, 65_000, 66_000), more);
}
const LOCK = at(30_000, { type: "granted", token: 9, calledMs: 29_990 });
const restoredLock = (token: number) => at(62_000, { type: "granted", token, calledMs: 61_990 }, "r3");

it.for<[name: string, kept: AppRecord[], violated: AppRecord[], message: string]>([
  ["a successor waits for the end", takeover(10_000), takeover(10_200), OVERLAP],
  [
    "a restart waits for the end",
    RESTARTED,
    historyOf(runs("r1", 1, 0, 10_200), runs("r1", 1, 10_000)),
    "the singleton ran on r1 and r1 at once",
  ],
  [
    "a freeze excuses an overlap only until the replica wakes",
    FROZEN_LEADER,
    frozen("r1", 6_000, 11_000, takeover(12_000)),
    OVERLAP,
  ],
  [
    "an earlier freeze excuses no overlap",
    FROZEN_LEADER,
    cutOff(frozen("r1", 2_000, 8_000, takeover(10_200))),
    OVERLAP,
  ],
  [
    "the freeze of another replica excuses no overlap",
    FROZEN_LEADER,
    frozen("r2", 6_000, 10_000, takeover(10_200)),
    OVERLAP,
  ],
  ["an outage excuses no overlap", cutOff(takeover(9_000)), cutOff(takeover(10_200)), OVERLAP],
  ["a brief freeze excuses an overlap only at the end of the lease", cutOff(BRIEFLY_FROZEN), BRIEFLY_FROZEN, OVERLAP],
  ["a token rises with a move", takeover(10_000), takeover(10_000, 0), "the token 0 followed the token 1"],
  ["only a restart in place keeps the token", RESTARTED, takeover(10_000, 1), "the token 1 followed the token 1"],
  [
    "only a replica that wakes may start with an old token",
    frozen("r1", 6_000, 11_000, LATE_START),
    LATE_START,
    "the token 2 followed the token 3",
  ],
  [
    "a token rises through a restore",
    restoredWith(6),
    restoredWith(5),
    "after the restore, the token 5 followed the token 5",
  ],
  [
    "a token after a restore exceeds those of locks",
    restoredWith(10, LOCK),
    restoredWith(6, LOCK),
    "after the restore, the token 6 followed the token 9",
  ],
  [
    "tokens rise through a restore before the singleton starts",
    restoredWith(11, LOCK, restoredLock(10)),
    restoredWith(11, LOCK, restoredLock(8)),
    "after the restore, the token 8 followed the token 9",
  ],
  ["a fault excuses a pause only until soon after its end", resumesAt(25_000), resumesAt(27_000), NONE],
  ["the singleton runs until the end", historyOf(runs("r1", 1, 0)), historyOf(runs("r1", 1, 0, 50_000)), NONE],
  ["only a release without singletons runs none", runWith([]), historyOf(), NONE],
])("%s", ([, kept, violated, message]) => {
  const violationsIn = (records: AppRecord[]) => judge(records).verdicts[11]?.violations.map(({ what }) => what);
  expect(violationsIn(kept)).toEqual([]);
  expect(violationsIn(violated)).toEqual([message]);
});

it.each([
  [10_500, true],
  [11_100, false],
])("judges a move at %i ms, when the killed replica's program runs until 11,000", (movedMs, isBroken) => {
  const outlived = at(11_000, { type: "programOutlived", replica: "r1", sinceMs: 10_000 });
  const { verdicts } = judge(historyOf(runs("r1", 1, 0, 10_000), runs("r2", 2, movedMs), [outlived]));
  const violations = verdicts.flatMap((verdict) => verdict.violations.map(({ what }) => what));
  expect(violations.includes("the singleton moved while a program of r1 ran")).toBe(isBroken);
});
