/**
 * Decides which idempotency key a step has after a re-run. A new key can repeat a payment that went through. An old key
 * can suppress a payment that was refunded, or that is now for another amount.
 *
 * A _token_ is the version of the run at which an attempt started. Keys and the ids of child runs are built from
 * tokens. A _note_ (`UnknownOutcome`) holds the token of a step's old key and a digest of its old input. A step that
 * starts with a note uses that key if its input is the same. The effects of a `workflow` step are in its child, so its
 * note also names the child to resume or, if that is impossible, the children whose keys a new child inherits.
 *
 * WRK1. A step with an unknown outcome keeps its key, or its child, while its input has the same value.
 * WRK2. It does not if the caller asks for a new key, or if a later step has reacted to its failure and so may have
 *      reversed the effect. The same then holds inside a child that it resumes.
 * WRK3. With `keepKeys`, WRK1 applies to every step whose effect may stand, also a completed one, whatever has reacted.
 * WRK4. Before this decision, `carry-over.ts` has _carried_ some tokens into the step's new record: a refund's key unless
 *      the charge runs again, or a child that has failed. They apply wherever WRK1 keeps nothing for certain, even under WRK2.
 */
import type { UnknownOutcome } from "./records.js";
import type { StepFields } from "./run.js";

export interface EarlierAttempt {
  readonly note: UnknownOutcome;
  /** Compares the next input with that of the note. It is `unknown` if it depends on a step that runs again. */
  readonly nextInput: "same" | "different" | "unknown";
}

/** What is known of a step's effect before the re-run. */
export type Effect =
  /** Its `undo` has reversed it, so the old key would suppress an effect that is needed again. */
  | { readonly type: "undone" }
  /** The step has not started, has completed, or has clearly failed. */
  | { readonly type: "known" }
  /** An attempt may have had the effect. The two flags are the conditions of WRK2. */
  | ({ readonly type: "unknown"; readonly isRenewed: boolean; readonly hasReaction: boolean } & EarlierAttempt)
  /** The effect may stand, and `keepKeys` applies to the step. */
  | ({ readonly type: "standing" } & EarlierAttempt);

export interface KeyFacts {
  readonly effect: Effect;
  /** The tokens of a `workflow` step's children so far, the latest first. Null for any other step. */
  readonly children: { readonly tokens: readonly number[]; readonly resumable: number | undefined } | null;
  /**
   * From `carry-over.ts` (WRK4). `firstToken` is a key to keep, and `childToken` a child to resume. `failureToken` is a
   * clean-up step's key, which it keeps only if the steps before it fail again.
   */
  readonly carried: Pick<StepFields, "firstToken" | "failureToken" | "childToken">;
  /** An earlier re-run has applied WRK2 to the step's child, and the step has not started since. */
  readonly hasPendingRenewal: boolean;
}

type KeyChoice =
  | { readonly type: "keep"; readonly token: number }
  | { readonly type: "resumeChild"; readonly childToken: number }
  /** A new child takes over the keys of a former one (`inherited-keys.ts`). */
  | { readonly type: "inherit"; readonly token: number; readonly formerChildren: readonly number[] }
  /**
   * With `decideAtStart`, the key depends on how other steps end. `childToken` is rare: a step that was redefined as a
   * `workflow` step can carry a child that its note does not name. It is stored already, and is here only
   * so that `key-preview.ts` can list the steps of that child.
   */
  | { readonly type: "newKey" | "decideAtStart"; readonly childToken?: number | undefined };

export type KeyDecision = KeyChoice & {
  /** Also stored with `newKey`, because another re-run may restore the old input before the step starts. */
  readonly note?: UnknownOutcome | undefined;
  /** WRK2 applies inside the child. */
  readonly renewsKeys?: true | undefined;
};

/** What a re-run does to the keys of steps that may have had their effect. A step can be on both lists. */
export interface KeyLists {
  readonly mayTakeEffectTwice: readonly string[];
  readonly keptKeys: readonly string[];
}

/** The lists that name a step which may have had its effect. The steps of a kept child are listed in its place. */
export const LISTS_BY_DECISION: Readonly<Record<KeyDecision["type"], readonly (keyof KeyLists)[]>> = {
  newKey: ["mayTakeEffectTwice"],
  keep: ["keptKeys"],
  decideAtStart: ["mayTakeEffectTwice", "keptKeys"],
  resumeChild: [],
  inherit: [],
};

export function decideKey(facts: KeyFacts): KeyDecision {
  const { effect, children } = facts;
  if (effect.type === "undone") return { type: "newKey" };
  const renewsKeys = facts.hasPendingRenewal ? true : undefined;
  if (effect.type === "known") return { ...choiceOf(facts, null), renewsKeys };
  if (effect.type === "unknown" && (effect.hasReaction || effect.isRenewed))
    return { ...choiceOf(facts, null), renewsKeys: children === null ? renewsKeys : true }; // WRK2
  const note = withChildren(effect.note, facts);
  return { ...choiceOf(facts, { note, nextInput: effect.nextInput }), note, renewsKeys }; // WRK1, WRK3
}

/** Returns what a decision adds to the step's new record. */
export function storedFieldsOf(decision: KeyDecision): StepFields {
  const { note, renewsKeys } = decision;
  const fields = { ...(renewsKeys && { renewsKeys }), ...(note && { unknownOutcome: note }) };
  switch (decision.type) {
    case "keep":
    case "inherit":
      return { ...fields, firstToken: decision.token };
    case "resumeChild":
      return { ...fields, childToken: decision.childToken };
    default:
      decision.type satisfies "newKey" | "decideAtStart";
      return fields;
  }
}

/** Adds to the note of a `workflow` step the child to resume, or else the children to inherit from. */
function withChildren(note: UnknownOutcome, { effect, children, carried }: KeyFacts): UnknownOutcome {
  if (children === null) return note;
  const keepsKeys = effect.type === "standing";
  const childToken = keepsKeys ? (carried.childToken ?? children.resumable) : children.resumable;
  const child = childToken === undefined ? { formerChildren: children.tokens } : { childToken };
  return { token: note.token, inputDigest: note.inputDigest, ...child, ...(keepsKeys && { keepsKeys }) };
}

/** `earlier` is the attempt whose key WRK1 keeps for the same input, or null if that rule does not apply. */
function choiceOf({ children, carried }: KeyFacts, earlier: EarlierAttempt | null): KeyChoice {
  const certain = earlier?.nextInput === "same" ? earlier.note : undefined;
  const token = certain?.token ?? carried.firstToken; // WRK4
  const mayKeep = earlier?.nextInput === "unknown" || carried.failureToken !== undefined;
  const otherwise = mayKeep ? "decideAtStart" : "newKey";
  if (children === null) return token === undefined ? { type: otherwise } : { type: "keep", token };

  const childToken = certain?.childToken ?? carried.childToken; // WRK4
  const formerChildren = earlier?.note.formerChildren;
  // A note lists former children only if the latest child cannot be resumed.
  if (formerChildren === undefined)
    return childToken === undefined ? { type: otherwise } : { type: "resumeChild", childToken };
  // A new child inherits their keys on the same condition on which a plain step keeps its key.
  return token === undefined ? { type: otherwise, childToken } : { type: "inherit", token, formerChildren };
}
