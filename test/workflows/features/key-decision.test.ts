import { expect, it } from "vitest";
import {
  decideKey,
  type EarlierAttempt,
  type Effect,
  type KeyDecision,
  type KeyFacts,
  LISTS_BY_DECISION,
  storedFieldsOf,
} from "../../../machines/workflows/key-decision.js";
import type { StepFields } from "../../../machines/workflows/run.js";

type NextInput = EarlierAttempt["nextInput"];

const note = { token: 2, inputDigest: "digest" };
const resuming = { ...note, childToken: 3 };
const inheriting = { ...note, formerChildren: [3] };
const failed = { tokens: [3], resumable: 3 };
const timedOut = { tokens: [3], resumable: undefined };

function unknown(nextInput: NextInput, { isRenewed = false, hasReaction = false } = {}): Effect {
  return { type: "unknown", note, nextInput, isRenewed, hasReaction };
}

function standing(nextInput: NextInput): Effect {
  return { type: "standing", note, nextInput };
}

it.each<[string, Partial<KeyFacts>, KeyDecision]>([
  ["a known outcome gets a new key", {}, { type: "newKey" }],
  ["an undone step keeps nothing", { effect: { type: "undone" }, hasPendingRenewal: true }, { type: "newKey" }],
  ["the same input keeps the key", { effect: unknown("same") }, { type: "keep", token: 2, note }],
  ["another input keeps only the note", { effect: unknown("different") }, { type: "newKey", note }],
  ["an unknown input is compared later", { effect: unknown("unknown") }, { type: "decideAtStart", note }],
  ["a reaction renews the key", { effect: unknown("same", { hasReaction: true }) }, { type: "newKey" }],
  ["the caller renews the key", { effect: unknown("same", { isRenewed: true }) }, { type: "newKey" }],
  ["keepKeys keeps the key", { effect: standing("same") }, { type: "keep", token: 2, note }],
  ["keepKeys yields to another input", { effect: standing("different") }, { type: "newKey", note }],
  ["a failure handler keeps its key", { carried: { firstToken: 5 } }, { type: "keep", token: 5 }],
  ["a key for the next failure may be used", { carried: { failureToken: 5 } }, { type: "decideAtStart" }],
  [
    "a note wins over a carried key",
    { effect: unknown("same"), carried: { firstToken: 5 } },
    { type: "keep", token: 2, note },
  ],
  [
    "a carried key survives another input",
    { effect: unknown("different"), carried: { firstToken: 5 } },
    { type: "keep", token: 5, note },
  ],
  ["a carried key keeps no child", { children: failed, carried: { firstToken: 5 } }, { type: "newKey" }],
  [
    "a failed child is resumed",
    { effect: unknown("same"), children: failed },
    { type: "resumeChild", childToken: 3, note: resuming },
  ],
  [
    "a failed child waits for its input",
    { effect: unknown("unknown"), children: failed },
    { type: "decideAtStart", note: resuming },
  ],
  [
    "a child that timed out passes its keys on",
    { effect: unknown("same"), children: timedOut },
    { type: "inherit", token: 2, formerChildren: [3], note: inheriting },
  ],
  [
    "a child with another input inherits nothing",
    { effect: unknown("different"), children: timedOut },
    { type: "newKey", note: inheriting },
  ],
  [
    "a carried child that the note does not name is reported",
    { effect: unknown("different"), children: timedOut, carried: { childToken: 5 } },
    { type: "newKey", childToken: 5, note: inheriting },
  ],
  [
    "a reaction renews the keys in a carried child",
    { effect: unknown("same", { hasReaction: true }), children: failed, carried: { childToken: 3 } },
    { type: "resumeChild", childToken: 3, renewsKeys: true },
  ],
  [
    "a renewal lasts until the step starts",
    { hasPendingRenewal: true, children: failed, carried: { childToken: 3 } },
    { type: "resumeChild", childToken: 3, renewsKeys: true },
  ],
  [
    "keepKeys applies inside a carried child",
    { effect: standing("same"), children: timedOut, carried: { childToken: 3 } },
    { type: "resumeChild", childToken: 3, note: { ...resuming, keepsKeys: true } },
  ],
])("%s", (_, facts, expected) => {
  const usual: KeyFacts = { effect: { type: "known" }, children: null, carried: {}, hasPendingRenewal: false };
  expect(decideKey({ ...usual, ...facts })).toEqual(expected);
});

it.each<[KeyDecision, StepFields, readonly string[]]>([
  [{ type: "newKey" }, {}, ["mayTakeEffectTwice"]],
  [{ type: "keep", token: 2, note }, { unknownOutcome: note, firstToken: 2 }, ["keptKeys"]],
  [{ type: "decideAtStart", note }, { unknownOutcome: note }, ["mayTakeEffectTwice", "keptKeys"]],
  [{ type: "resumeChild", childToken: 3, renewsKeys: true }, { renewsKeys: true, childToken: 3 }, []],
  [
    { type: "inherit", token: 2, formerChildren: [3], note: inheriting },
    { unknownOutcome: inheriting, firstToken: 2 },
    [],
  ],
])("stores and lists %j", (decision, fields, lists) => {
  expect(Object.entries(storedFieldsOf(decision))).toEqual(Object.entries(fields));
  expect(LISTS_BY_DECISION[decision.type]).toEqual(lists);
});
