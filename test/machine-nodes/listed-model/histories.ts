/**
 * Random histories. Short lists meet slow starts, unknown lists and children's ends, with time between their rounds. Long
 * lists change from one iteration to the next, while they start.
 */
import * as fc from "fast-check";
import type { Action, ArgsShape, Call, Entry, History, Round, Setup, Step } from "./history.js";

export const DEFAULT_RUNS = 100;
/** A long history costs about as much as this many short ones. */
export const RUNS_PER_LONG = 25;

const LONG_CALL_MS = 25_000;
const SHAPES: readonly ArgsShape[] = ["plain", "headers", "searchParams", "connection", "callback", "callbackInArray"];

const often = <T>(weight: number, arbitrary: fc.Arbitrary<T>) => ({ weight, arbitrary });
const rarely = fc.constantFrom(false, false, true);

const setups: fc.Arbitrary<Setup> = fc.record({
  shape: fc.constantFrom(...SHAPES),
  isInline: rarely,
  isPermanent: rarely,
});

function calls(id: fc.Arbitrary<string>): fc.Arbitrary<Call> {
  const kinds = fc.constantFrom(
    { isIdempotent: false, timeoutMs: LONG_CALL_MS },
    { isIdempotent: true, timeoutMs: LONG_CALL_MS },
    { isIdempotent: false, timeoutMs: 610 },
  );
  return fc.tuple(id, kinds).map(([each, kind]) => ({ type: "call", id: each, ...kind }));
}

function steps(list: fc.Arbitrary<Step["list"]>, targets: fc.Arbitrary<readonly string[]>): fc.Arbitrary<Step> {
  return fc.record({ type: fc.constant("step"), list, copiesFunctions: rarely, before: targets, after: targets });
}

const stepTo = (list: Step["list"]): Step => ({ type: "step", list, copiesFunctions: false, before: [], after: [] });

/** The last round, whose pause must let all starts and repeated calls end. */
function lastRounds(pauseMs: number): fc.Arbitrary<Round> {
  const ends = fc.constantFrom<readonly Action[]>([], [], [{ type: "finishParent" }], [{ type: "stopParent" }]);
  return ends.map((actions) => ({ actions, pauseMs }));
}

const shortId = fc.constantFrom("a", "a", "b", "c");

/** Most entries keep their first version, so that most lists keep some children. */
const shortList: fc.Arbitrary<readonly Entry[]> = fc
  .tuple(
    fc.constantFrom("abc", "abc", "cba", "ab", "ba", "a", "bc", ""),
    fc.array(fc.constantFrom(0, 0, 0, 0, 1, 2, 3), { minLength: 3, maxLength: 3 }),
  )
  .map(([ids, versions]) => ids.split("").map((id, at) => ({ id, version: versions[at] ?? 0 })));

const shortSteps = steps(
  fc.oneof(often(5, shortList), often(3, fc.constant("same" as const)), often(1, fc.constant(null))),
  fc.array(shortId, { maxLength: 1 }),
);

const shortActions = fc.array(fc.oneof(often(2, shortSteps), often(1, calls(shortId))), { maxLength: 4 });

/** A child crashes or finishes in a round of its own, because the rules say nothing of the messages then on their way. */
const shortRound: fc.Arbitrary<Round> = fc.record({
  actions: fc.oneof(
    often(8, shortActions),
    often(2, fc.tuple(fc.record({ type: fc.constantFrom("finish", "finish", "crash"), id: shortId }))),
    often(
      1,
      fc.tuple(shortId, shortActions).map(([id, rest]): Action[] => [{ type: "terminate", id }, ...rest]),
    ),
  ),
  pauseMs: fc.constantFrom(500, 500, 1_500),
});

export const shortHistories: fc.Arbitrary<History> = fc
  .tuple(setups, fc.array(shortRound, { maxLength: 10, size: "max" }), shortList, lastRounds(7_000))
  .map(([setup, rounds, list, last]) => {
    const known = { actions: [stepTo(list)], pauseMs: 500 };
    return { ...setup, rounds: [...rounds, known, last] };
  });

const LONG_IDS = 260;
const longId = fc.nat(LONG_IDS - 1).map((number) => `c${number}`);

/** Every list has each tenth id, unchanged. Only these are terminated, so that none of them has a predecessor. */
const steadyId = fc.nat(LONG_IDS / 10 - 1).map((number) => `c${number * 10}`);

const longList: fc.Arbitrary<readonly Entry[]> = fc
  .record({
    length: fc.constantFrom(110, 180, LONG_IDS, LONG_IDS),
    turn: fc.nat(LONG_IDS - 1),
    isReversed: fc.boolean(),
    changed: fc.array(fc.nat(LONG_IDS - 1), { maxLength: 8 }),
  })
  .map(({ length, turn, isReversed, changed }) => {
    const numbers = Array.from({ length: LONG_IDS }, (_, at) => (at + turn) % LONG_IDS);
    const entries = numbers
      .filter((number) => number < length || number % 10 === 0)
      .map((number) => ({ id: `c${number}`, version: Number(number % 10 !== 0 && changed.includes(number)) }));
    return isReversed ? entries.toReversed() : entries;
  });

const everyId = Array.from({ length: LONG_IDS }, (_, number) => `c${number}`);
const longTargets = fc.oneof(often(12, fc.array(longId, { maxLength: 3 })), often(1, fc.constant(everyId)));
const longSteps = steps(fc.oneof(often(2, longList), often(1, fc.constant("same" as const))), longTargets);

const longRound: fc.Arbitrary<Round> = fc
  .tuple(fc.array(steadyId, { maxLength: 1 }), fc.array(fc.oneof(longSteps, calls(longId)), { maxLength: 3 }))
  .map(([ids, rest]) => ({ actions: [...ids.map((id): Action => ({ type: "terminate", id })), ...rest], pauseMs: 0 }));

export const longHistories: fc.Arbitrary<History> = fc
  .tuple(setups, steps(longList, longTargets), fc.array(longRound, { maxLength: 4 }), lastRounds(1_500))
  .map(([setup, first, rounds, last]) => {
    // New copies of a function give even the steady ids a predecessor.
    const isKept = ({ type }: Action): boolean => type !== "terminate" || !setup.shape.startsWith("callback");
    const kept = rounds.map((round) => ({ ...round, actions: round.actions.filter(isKept) }));
    return { ...setup, rounds: [{ actions: [first], pauseMs: 0 }, ...kept, last] };
  });
