/** The accounts of the application's chaos run must show each kind of violation. */
import { expect, it } from "vitest";
import { checkAccounts } from "../check.js";
import { type AppEvent, type AppRecord, type Effect, STEPS, type Stored } from "../records.js";

const at = (atMs: number, event: AppEvent, process = "a"): AppRecord => ({ ...event, atMs, process });
const OUTPUT = Object.fromEntries(STEPS.map((step) => [step, `${step}-2`]));

/** Each step ran twice, the lock changed hands, two calls were never answered, and of two transactions one committed. */
const RECORDS: readonly AppRecord[] = [
  at(0, { type: "submitted", work: "event", id: "e0" }),
  at(0, { type: "submitted", work: "run", id: "r0" }),
  at(0, { type: "acknowledged", work: "event", id: "e" }),
  at(0, { type: "acknowledged", work: "run", id: "r" }),
  at(0, { type: "begun", id: "c" }),
  at(0, { type: "begun", id: "u" }),
  ...[1, 2].flatMap((n) => STEPS.map((step) => at(n, { type: "executed", id: "r", step, execution: `${step}-${n}` }))),
  at(3, { type: "result", id: "r", value: OUTPUT }),
  at(10, { type: "granted", token: 5, calledMs: 9 }),
  at(21, { type: "granted", token: 7, calledMs: 9 }, "b"),
  at(22, { type: "holding", token: 7, sinceMs: 22 }, "b"),
  // The first holder was frozen between its look at the lock and its record.
  at(30, { type: "holding", token: 5, sinceMs: 11 }),
];
const EFFECTS: readonly Effect[] = STEPS.map((step) => ({ run: "r", step, execution: `${step}-2` }));
const STALE: Effect = { run: "r", step: "reserve", execution: "reserve-1" };
const STORED: Stored = {
  events: ["c", "e"],
  notes: ["c", "e"],
  tasks: {},
  waiting: [],
  committed: ["c"],
  backlog: { counted: 0, rows: 0 },
  runs: { r: { state: "completed", value: OUTPUT } },
  effects: EFFECTS,
};

it("accepts executors that ran twice, and unacknowledged work that is missing", () => {
  expect(checkAccounts(RECORDS, STORED)).toEqual([]);
});

it.each<[string, Partial<Stored> & { readonly event?: AppEvent }]>([
  ["lost: event e", { events: ["c"], notes: ["c"] }],
  ["doubled: event e", { events: ["c", "e", "e"] }],
  ["lost: the message of event e", { notes: ["c"] }],
  ["doubled: the message of event e", { notes: ["c", "e", "e"] }],
  ["doubled: the message of event e0", { notes: ["c", "e", "e0"] }],
  ["lost: the event of transaction c", { events: ["e"], notes: ["e"] }],
  ["uncommitted: the event of transaction u", { events: ["c", "e", "u"], notes: ["c", "e", "u"] }],
  ["result: the caller of r received 3, which is not stored", { event: { type: "result", id: "r", value: 3 } }],
  ["lost: run r", { runs: {} }],
  ["lost: run r0 is running", { runs: { ...STORED.runs, r0: { state: "running", value: null } } }],
  ["lost: the write of step r/reserve", { effects: EFFECTS.slice(1) }],
  ["doubled: the write of step r/reserve", { effects: [...EFFECTS, STALE] }],
  ["result: step r/reserve has reserve-2", { effects: [STALE, ...EFFECTS.slice(1)] }],
  ["doubled: the lock's token 7", { event: { type: "granted", token: 7, calledMs: 39 } }],
  ["holders: the token 6 was granted after a higher one", { event: { type: "granted", token: 6, calledMs: 39 } }],
  ["holders: a and b both held the lock", { event: { type: "holding", token: 5, sinceMs: 23 } }],
])("finds %s", (violation, { event, ...stored }) => {
  const records = event === undefined ? RECORDS : [...RECORDS, at(40, event)];
  expect(checkAccounts(records, { ...STORED, ...stored })).toEqual([violation]);
});
