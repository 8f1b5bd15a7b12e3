/** What a rule says about one situation in which its promise could have been broken. */
import type { History } from "./history.js";
import type { AppRecord } from "./records.js";

export interface Violation {
  readonly verdict: "broken";
  readonly situation: string;
  readonly what: string;
  /** The few records that show it. */
  readonly records: readonly AppRecord[];
  /** Whether it is about work that may yet end, so that a run which is still going should wait. */
  readonly isUnfinished: boolean;
}

export type Finding = Violation | { readonly verdict: "held" | "undecided"; readonly situation: string };

export type Rule = (history: History) => Iterable<Finding>;

type Evidence = readonly (AppRecord | undefined)[];

export function held(situation: string): Finding {
  return { verdict: "held", situation };
}

/** The records allow both results, as in a race with a deadline. */
export function undecided(situation: string): Finding {
  return { verdict: "undecided", situation };
}

export function broken(situation: string, what: string, evidence: Evidence = []): Violation {
  const records = [...new Set(evidence)].filter((record) => record !== undefined).toSorted((a, b) => a.atMs - b.atMs);
  return { verdict: "broken", situation, what, records, isUnfinished: false };
}

export function unfinished(situation: string, what: string, evidence: Evidence = []): Violation {
  return { ...broken(situation, what, evidence), isUnfinished: true };
}
