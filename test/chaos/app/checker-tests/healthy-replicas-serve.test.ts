/** The rule of a run with `--cloud` gets pairs of made-up histories: the first keeps the promise, the second breaks it. */
import { expect, it } from "vitest";
import { judge } from "../judge.js";
import { at, fault, runWith } from "./made-up-history.js";
import { type AppRecord, type Service, SERVICES } from "../records.js";
import { toText } from "../report.js";

const FROM_MS = 10_000;
const TO_MS = 25_000;
const USUAL_MS = 150;

/** Returns how long a call takes that begins so long after the fault, or null if it fails. */
type Duration = (sinceMs: number) => number | null;

function during(what: string, durations: Partial<Record<Service, Duration>>, ...more: AppRecord[]): AppRecord[] {
  const calls = SERVICES.flatMap((service) =>
    Array.from({ length: 50 }, (_, second) => {
      const calledMs = second * 1_000;
      const duration = FROM_MS <= calledMs && calledMs <= TO_MS ? durations[service] : undefined;
      const forMs = duration === undefined ? USUAL_MS : duration(calledMs - FROM_MS);
      return at(calledMs + (forMs ?? 1), { type: "timed", service, calledMs, error: forMs === null ? "down" : null });
    }),
  );
  const observed = [at(FROM_MS, { type: "observing", healthy: ["r1"] }), at(TO_MS, { type: "observed" })];
  return runWith([fault(FROM_MS - 1, TO_MS + 1, what), observed, calls, more], {}, { isCloud: true });
}

function failsFor(forMs: number): Duration {
  return (sinceMs) => (sinceMs < forMs ? null : USUAL_MS);
}

const logged = (event: string, replica = "r1"): AppRecord =>
  at(15_000, { type: "logged", event, message: "" }, replica);
const wrote = (atMs: number, token: number): AppRecord => at(atMs, { type: "singletonWrote", generation: 1, token });

function problemsIn(records: readonly AppRecord[]): string[] | undefined {
  return judge(records).verdicts[14]?.violations.map(({ what }) => what);
}

it.for<[string, AppRecord[], AppRecord[]]>([
  [
    "no service in time: actors",
    during("rejectedLogins", { actors: failsFor(8_000) }),
    during("rejectedLogins", { actors: failsFor(10_000) }),
  ],
  [
    "no service in time: task",
    during("slowCommits", { task: () => 8_000 }),
    during("slowCommits", { task: () => 10_000 }),
  ],
  [
    "tasks stayed slow",
    during("laggingRoot", { task: (sinceMs) => (sinceMs < 9_000 ? 5_000 : 400) }),
    during("laggingRoot", { task: () => 500 }),
  ],
  [
    "a lock was lost",
    during("rejectedLogins", {}, at(15_000, { type: "lockLost" })),
    during("slowCommits", {}, at(15_000, { type: "lockLost" })),
  ],
  [
    "the singleton lost its lease",
    during("slowCommits", {}, wrote(11_000, 1), wrote(24_900, 1)),
    during("slowCommits", {}, wrote(11_000, 1), wrote(24_900, 2)),
  ],
  [
    "the root changed more than once",
    during("busyReplicas", {}, logged("app.leading")),
    during("busyReplicas", {}, logged("app.leading"), logged("app.leading", "r2")),
  ],
  [
    "a service returned long after the store",
    during("silentFailover", { store: failsFor(6_000), run: failsFor(8_000) }),
    during("silentFailover", { store: failsFor(2_000), run: failsFor(8_000) }),
  ],
  [
    "a service returned long after the store",
    during("silentFailover", { store: failsFor(5_000), run: (sinceMs) => (sinceMs === 0 ? 6_000 : USUAL_MS) }),
    during("silentFailover", { store: failsFor(5_000), run: (sinceMs) => (sinceMs === 0 ? 30_000 : USUAL_MS) }),
  ],
  [
    "invocations were held up",
    during("crashLoop", { invocation: failsFor(5_000) }, logged("actors.isolating", "r2")),
    during("crashLoop", { invocation: () => 5_000 }),
  ],
])("reports that %s", ([problem, kept, violated]) => {
  expect(problemsIn(kept)).toEqual([]);
  expect(problemsIn(violated)).toEqual([problem]);
});

it("prints the longest wait of a fault, and the figure of its goal", () => {
  const text = toText(judge(during("laggingRoot", { task: () => 450 })));
  expect(text).toContain("longest wait 0.450 s");
  expect(text).toContain("3.0 × the usual");
});
