/** The checker itself: good histories pass, and each kind of bad one is found. Times are milliseconds. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { firstImpossible, type Model, type Timed } from "./check.js";
import { type KeyOperation, keyModel, type LockOperation, lockModel } from "./models.js";

type Row<Operation> = readonly [calledMs: number, returnedMs: number, operation: Operation];

function check<State, Operation>(model: Model<State, Operation>, rows: readonly Row<Operation>[]): Operation | null {
  const history = rows.map(([calledMs, returnedMs, operation]) => ({ calledMs, returnedMs, operation }));
  return firstImpossible(model, history)?.operation ?? null;
}

const put = (value: string, version: number | null = null): KeyOperation => ({ type: "put", value, version });
const get = (value: string | null, version: number): KeyOperation => ({ type: "get", value, version });

const GOOD_KEYS: Record<string, readonly Row<KeyOperation>[]> = {
  nothing: [],
  "one after the other": [
    [0, 1, put("a", 1)],
    [2, 3, get("a", 1)],
    [4, 5, { type: "delete", wasThere: true }],
    [6, 7, get(null, 0)],
  ],
  "a read during a write may see it or not": [
    [0, 9, put("a", 1)],
    [1, 2, get(null, 0)],
    [3, 4, get("a", 1)],
  ],
  "a write of unknown end is seen much later": [
    [0, Infinity, put("a")],
    [1, 2, get(null, 0)],
    [3, 4, put("b", 1)],
    [5, 6, get("a", 2)],
  ],
  "a write of unknown end never happens": [
    [0, Infinity, put("a")],
    [1, 2, get(null, 0)],
  ],
  "concurrent changes follow each other": [
    [0, 9, { type: "change", from: "b", to: "c" }],
    [0, 9, { type: "change", from: "a", to: "b" }],
    [0, 9, put("a", 1)],
    [10, 11, get("c", 3)],
  ],
};

const BAD_KEYS: Record<string, readonly Row<KeyOperation>[]> = {
  "a stale read": [
    [0, 1, put("a", 1)],
    [2, 3, put("b", 2)],
    [4, 5, get("a", 1)],
  ],
  "a lost write": [
    [0, 1, put("a", 1)],
    [2, 3, get(null, 0)],
  ],
  "a write that is seen, then not, then seen": [
    [0, 9, put("a", 1)],
    [1, 2, get("a", 1)],
    [3, 4, get(null, 0)],
  ],
  "a value that nobody wrote": [[0, 1, get("a", 1)]],
  "a write that counts twice": [
    [0, 1, put("a", 1)],
    [2, 3, get("a", 2)],
  ],
  "a write of unknown end that happens twice": [
    [0, Infinity, put("a")],
    [1, 2, get("a", 1)],
    [3, 4, put("b", 2)],
    [5, 6, get("a", 3)],
  ],
  "two changes of one value": [
    [0, 1, put("a", 1)],
    [2, 8, { type: "change", from: "a", to: "b" }],
    [2, 9, { type: "change", from: "a", to: "c" }],
  ],
  "a write before its call": [
    [2, 3, put("a", 1)],
    [0, 1, get("a", 1)],
  ],
};

const take = (by: string, token: number, mode: "read" | "write" = "write"): LockOperation => ({
  type: "acquire",
  by,
  mode,
  token,
});
const leave = (by: string): LockOperation => ({ type: "release", by });

const GOOD_LOCKS: Record<string, readonly Row<LockOperation>[]> = {
  "one after the other": [
    [0, 1, take("a", 1)],
    [0, 5, take("b", 2)],
    [3, 4, leave("a")],
  ],
  "readers together": [
    [0, 1, take("a", 1, "read")],
    [2, 3, take("b", 2, "read")],
  ],
  "after a lease was lost": [
    [0, 1, take("a", 1)],
    [5, Infinity, leave("a")],
    [6, 7, take("b", 2)],
  ],
};

const BAD_LOCKS: Record<string, readonly Row<LockOperation>[]> = {
  "two holders": [
    [0, 1, take("a", 1)],
    [2, 3, take("b", 2)],
    [4, 5, leave("a")],
  ],
  "a reader beside a writer": [
    [0, 1, take("a", 1)],
    [2, 3, take("b", 2, "read")],
  ],
  "another holder before the lease was lost": [
    [0, 1, take("a", 1)],
    [2, 3, take("b", 2)],
    [5, Infinity, leave("a")],
  ],
  "a token that went back": [
    [0, 1, take("a", 2)],
    [2, 3, leave("a")],
    [4, 5, take("b", 1)],
  ],
  "a token that was given twice": [
    [0, 1, take("a", 1)],
    [2, 3, leave("a")],
    [4, 5, take("b", 1)],
  ],
  "a release that counts twice": [
    [0, 1, take("a", 1)],
    [2, 3, leave("a")],
    [4, 5, leave("a")],
  ],
};

describe("keys of a store", () => {
  it.each(Object.entries(GOOD_KEYS))("%s: linearizable", (_, rows) => expect(check(keyModel, rows)).toBeNull());
  it.each(Object.entries(BAD_KEYS))("%s: not", (_, rows) => expect(check(keyModel, rows)).toBe(rows.at(-1)?.[2]));
});

describe("locks", () => {
  it.each(Object.entries(GOOD_LOCKS))("%s: linearizable", (_, rows) => expect(check(lockModel, rows)).toBeNull());
  it.each(Object.entries(BAD_LOCKS))("%s: not", (_, rows) => expect(check(lockModel, rows)).not.toBeNull());
});

/** All orders, tried one after the other: slow, and obviously right. */
function isLinearizable(state: unknown, rest: readonly Timed<KeyOperation>[]): boolean {
  if (rest.every(({ returnedMs }) => returnedMs === Infinity)) return true;
  const firstReturnMs = Math.min(...rest.map(({ returnedMs }) => returnedMs));
  return rest.some((timed) => {
    const next = timed.calledMs > firstReturnMs ? null : keyModel.step(state as never, timed.operation);
    return (
      next !== null &&
      isLinearizable(
        next,
        rest.filter((other) => other !== timed),
      )
    );
  });
}

it("agrees with a search of all orders", () => {
  const value = fc.constantFrom("a", "b");
  const version = fc.integer({ min: 1, max: 3 });
  const operation: fc.Arbitrary<KeyOperation> = fc.oneof(
    fc.record({ type: fc.constant("put" as const), value, version: fc.option(version) }),
    fc.record({ type: fc.constant("get" as const), value, version }),
    fc.constant({ type: "get" as const, value: null, version: 0 }),
    fc.record({ type: fc.constant("change" as const), from: value, to: value }),
    fc.record({ type: fc.constant("delete" as const), wasThere: fc.option(fc.boolean()) }),
  );
  const timed = fc
    .tuple(operation, fc.integer({ min: 0, max: 20 }), fc.option(fc.integer({ min: 0, max: 12 }), { freq: 6 }))
    .map(([each, calledMs, tookMs]) => ({
      operation: each,
      calledMs,
      returnedMs: tookMs === null ? Infinity : calledMs + tookMs,
    }));
  const seen = { good: 0, bad: 0 };
  fc.assert(
    fc.property(fc.array(timed, { maxLength: 6 }), (history) => {
      const isGood = isLinearizable(keyModel.initial, history);
      seen[isGood ? "good" : "bad"]++;
      expect(firstImpossible(keyModel, history) === null).toBe(isGood);
    }),
    { numRuns: 2_000 },
  );
  expect(Math.min(seen.good, seen.bad)).toBeGreaterThan(100);
});
