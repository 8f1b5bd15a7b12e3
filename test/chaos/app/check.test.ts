/** The check of the application's chaos run must fail for each kind of violation. */
import { expect, it } from "vitest";
import { checkApp } from "./check.js";
import { type AppEvent, type AppRecord, type Effect, STEPS, type Stored } from "./records.js";

const at = (atMs: number, event: AppEvent, process = "a"): AppRecord => ({ ...event, atMs, process });
const OUTPUT = Object.fromEntries(STEPS.map((step) => [step, `${step}-2`]));

/**
 * The task and each step ran twice, the lock changed hands, three calls were never answered, and of two
 * transactions one committed.
 */
const RECORDS: readonly AppRecord[] = [
  at(0, { type: "submitted", work: "event", id: "e0" }),
  at(0, { type: "submitted", work: "task", id: "t0" }),
  at(0, { type: "submitted", work: "run", id: "r0" }),
  at(0, { type: "acknowledged", work: "event", id: "e" }),
  at(0, { type: "acknowledged", work: "task", id: "t" }),
  at(0, { type: "acknowledged", work: "run", id: "r" }),
  at(0, { type: "begun", id: "c" }),
  at(0, { type: "begun", id: "u" }),
  at(0, { type: "backlog", count: 1 }),
  at(1, { type: "handled", id: "c", token: 4 }),
  ...[1, 2].flatMap((n) => [
    at(n, { type: "handled", id: "t", token: n }),
    ...STEPS.map((step) => at(n, { type: "executed", id: "r", step, execution: `${step}-${n}` })),
  ]),
  at(3, { type: "result", id: "t", value: 2 }),
  at(3, { type: "result", id: "r", value: OUTPUT }),
  at(10, { type: "granted", token: 5, calledMs: 9 }),
  at(21, { type: "granted", token: 7, calledMs: 9 }, "b"),
  at(22, { type: "holding", token: 7, sinceMs: 22 }, "b"),
  // The first holder was frozen between its look at the lock and its record.
  at(30, { type: "holding", token: 5, sinceMs: 11 }),
];
const COMMITTED = { c: { state: "completed", value: 4 } };
const STORED: Stored = {
  events: ["c", "e"],
  notes: ["c", "e"],
  tasks: { ...COMMITTED, t: { state: "completed", value: 2 } },
  committed: ["c"],
  backlog: { counted: 0, rows: 0 },
  runs: { r: { state: "completed", value: OUTPUT } },
};
const EFFECTS: readonly Effect[] = STEPS.map((step) => ({ run: "r", step, execution: `${step}-2` }));
const STALE: Effect = { run: "r", step: "reserve", execution: "reserve-1" };

interface Change extends Partial<Stored> {
  readonly event?: AppEvent;
  readonly effects?: readonly Effect[];
}

it("accepts handlers that ran twice, and unacknowledged work that is missing", () => {
  expect(checkApp(RECORDS, STORED, EFFECTS)).toEqual([]);
});

it.each<[string, Change]>([
  ["lost: event e", { events: ["c"], notes: ["c"] }],
  ["doubled: event e", { events: ["c", "e", "e"] }],
  ["lost: the message of event e", { notes: ["c"] }],
  ["doubled: the message of event e", { notes: ["c", "e", "e"] }],
  ["doubled: the message of event e0", { notes: ["c", "e", "e0"] }],
  ["lost: task t", { tasks: COMMITTED }],
  ["lost: task t0 is dead", { tasks: { ...STORED.tasks, t0: { state: "dead", value: null } } }],
  ["doubled: task t ran with the tokens 1,2,2", { event: { type: "handled", id: "t", token: 2 } }],
  [
    "doubled: task t ran again after it had completed; tokens: 1,2,3",
    { event: { type: "handled", id: "t", token: 3 } },
  ],
  ["doubled: task c ran again after it had completed; tokens: 4,5", { event: { type: "handled", id: "c", token: 5 } }],
  ["lost: the task of transaction e", { committed: ["c", "e"] }],
  ["lost: the event of transaction c", { events: ["e"], notes: ["e"] }],
  ["uncommitted: the event of transaction u", { events: ["c", "e", "u"], notes: ["c", "e", "u"] }],
  ["uncommitted: the task of transaction t", { event: { type: "begun", id: "t" } }],
  ["lost: the backlog still has 1 rows, and the root counts 0", { backlog: { counted: 0, rows: 1 } }],
  ["lost: the backlog still has 0 rows, and the root counts 1", { backlog: { counted: 1, rows: 0 } }],
  ["result: task t0 has 1; tokens: ", { tasks: { ...STORED.tasks, t0: { state: "completed", value: 1 } } }],
  ["result: the caller of t received 3, which is not stored", { event: { type: "result", id: "t", value: 3 } }],
  ["lost: run r", { runs: {} }],
  ["lost: run r0 is running", { runs: { ...STORED.runs, r0: { state: "running", value: null } } }],
  ["lost: the write of step r/reserve", { effects: EFFECTS.slice(1) }],
  ["doubled: the write of step r/reserve", { effects: [...EFFECTS, STALE] }],
  ["result: step r/reserve has reserve-2", { effects: [STALE, ...EFFECTS.slice(1)] }],
  ["doubled: the lock's token 7", { event: { type: "granted", token: 7, calledMs: 39 } }],
  ["holders: the token 6 was granted after a higher one", { event: { type: "granted", token: 6, calledMs: 39 } }],
  ["holders: a and b both held the lock", { event: { type: "holding", token: 5, sinceMs: 23 } }],
  ["failed: a: a bug", { event: { type: "failed", what: "a bug" } }],
])("finds %s", (violation, { event, effects = EFFECTS, ...stored }) => {
  const records = event === undefined ? RECORDS : [...RECORDS, at(40, event)];
  expect(checkApp(records, { ...STORED, ...stored }, effects)).toEqual([violation]);
});

it("finds a task that ran without a commit, also if it is not stored", () => {
  const records = [...RECORDS, at(40, { type: "handled", id: "u", token: 6 })];
  expect(checkApp(records, STORED, EFFECTS)).toContain("uncommitted: the task of transaction u");
});

it("finds a task that was admitted again after its caller had received the result", () => {
  const records = [...RECORDS, at(40, { type: "handled", id: "t", token: 3 })];
  const tasks = { ...COMMITTED, t: { state: "completed", value: 3 } };
  expect(checkApp(records, { ...STORED, tasks }, EFFECTS)).toContain(
    "doubled: task t ran again after it had completed; tokens: 1,2,3",
  );
});

it("rejects a run in which nothing happened", () => {
  expect(checkApp([], { ...STORED, events: [], notes: [], tasks: {}, runs: {}, committed: [] }, [])).toEqual(
    ["commit", "rollback", "task in the backlog", "event", "task", "run", "holder of the lock"].map(
      (what) => `empty: no ${what}`,
    ),
  );
});
