/** The rule of the majority gets pairs of made-up histories: the first keeps the promise, the second breaks it. */
import { expect, it } from "vitest";
import type { Span } from "../calm.js";
import { judge } from "../judge.js";
import { at, fault, runWith } from "./made-up-history.js";
import { type AppRecord, HEALTH_MS } from "../records.js";

const LATE = "r1 did not serve again in time";
const READY = "r1 was ready";

interface Outage {
  readonly what?: string;
  readonly hosts?: "nats" | "postgres";
  readonly span?: Span;
  readonly majority?: readonly string[];
  readonly readyUntilMs?: number;
  readonly why?: string;
  readonly servesSome?: boolean;
}

/** The cut lasts from 10 s to 21 s, so the majority must serve from 19 s on. */
function cutWith(outage: Outage, ...more: AppRecord[]): AppRecord[] {
  const { span = [10_000, 21_500], majority = ["r1"], readyUntilMs = 0, why = "no root", servesSome = false } = outage;
  const samples = Array.from({ length: 70 }, (_, place) => {
    const atMs = place * HEALTH_MS;
    const serves = atMs <= span[0] || atMs >= span[1];
    const failures = serves ? [] : ["an actor"];
    return [
      at(atMs, { type: "called", calledMs: atMs - 10, failures, servesSome: serves || servesSome }),
      at(atMs, { type: "health", ready: serves || atMs <= readyUntilMs, why }),
    ];
  });
  const cut = [at(10_000, { type: "cut", majority }, "driver"), at(21_000, { type: "healing" }, "driver")];
  return runWith(
    [fault(9_000, 22_000, outage.what ?? "cutRoot"), cut, ...samples, more],
    {},
    { hosts: outage.hosts ?? "nats" },
  );
}

const minority = (outage: Outage): AppRecord[] => cutWith({ ...outage, majority: [] });
const logging = (code: string): AppRecord[] =>
  cutWith({ majority: [] }, at(23_000, { type: "logged", event: "app.logWarning", message: "", code }));
const NO_DATABASE = { what: "cutDatabase", majority: [], readyUntilMs: 30_000 };
const paused = (outage: Outage): AppRecord[] =>
  cutWith({ ...NO_DATABASE, ...outage }, at(11_000, { type: "logged", event: "app.paused", message: "" }));

it.for<[name: string, kept: AppRecord[], violated: AppRecord[], message: string]>([
  ["service returns in time", cutWith({ span: [10_000, 19_000] }), cutWith({ span: [10_000, 19_500] }), LATE],
  ["only the minority may wait for the heal", minority({}), cutWith({}), LATE],
  [
    "service stays, but for a slow round",
    cutWith({ span: [18_500, 20_000] }),
    cutWith({ span: [16_000, 21_500] }),
    LATE,
  ],
  ["all actors must answer", minority({ servesSome: true }), cutWith({ servesSome: true }), LATE],
  ["a replica has time to notice", minority({ readyUntilMs: 15_500 }), minority({ readyUntilMs: 16_500 }), READY],
  [
    "a replica that serves some actors may be ready",
    minority({ readyUntilMs: 30_000, servesSome: true }),
    minority({ readyUntilMs: 30_000 }),
    READY,
  ],
  ["a replica says why it is not ready", minority({}), minority({ why: "" }), "r1 gave no reason"],
  [
    "the minority serves after the heal",
    minority({ span: [10_000, 30_000] }),
    minority({ span: [10_000, 30_500] }),
    LATE,
  ],
  [
    "a replica that cannot serve after the heal is not ready",
    minority({ span: [21_000, 29_000], readyUntilMs: 26_500 }),
    minority({ span: [21_000, 29_000], readyUntilMs: 27_500 }),
    READY,
  ],
  [
    "the time after a heal ends with the next fault",
    cutWith({ span: [26_000, 34_000] }, ...fault(26_000, 34_000, "cutRoot")),
    cutWith({ span: [26_000, 34_000] }),
    LATE,
  ],
  ["only replicas on NATS stay ready without the database", paused({}), paused({ hosts: "postgres" }), READY],
  ["they stay ready only if all lack the database", paused({}), paused({ what: "cutRootFromDatabase" }), READY],
  ["they stay ready only if the root warns", paused({}), cutWith(NO_DATABASE), READY],
  ["no records are lost", logging("STATE_UNAVAILABLE"), logging("LOG_RECORDS_LOST"), "r1 reported lost records"],
])("%s", ([, kept, violated, message]) => {
  const violationsIn = (records: AppRecord[]) => judge(records).verdicts[14]?.violations.map(({ what }) => what);
  expect(violationsIn(kept)).toEqual([]);
  expect(violationsIn(violated)).toEqual([message]);
});

it("measures the wait, the move and the lost locks of each kind of fault", () => {
  const moved = at(11_200, { type: "moved", replica: "r1" }, "driver");
  const { cuts } = judge(cutWith({ span: [10_000, 14_000] }, moved, at(13_000, { type: "lockLost" })));
  expect(cuts).toEqual([{ what: "cutRoot", count: 1, waitMs: 4_000, moveMs: 1_200, locksLost: 1, lagMs: 0 }]);
});
