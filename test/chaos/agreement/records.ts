/** What the processes of a run write down, so that it survives them. */
import type { KeyOperation } from "../../simulation/linearizability/models.js";
import type { Journaled } from "../process-journal.js";

/** What is counted, each under a lock of its name; `claim` under the claim of a task. */
export const COUNTERS = ["file", "sql", "claim"] as const;
export type Counter = (typeof COUNTERS)[number];

/** Of one lock that was granted, named by its token. */
interface OfGrant {
  readonly counter: Counter;
  readonly token: number;
}

export type AgreementEvent =
  | (OfGrant & { readonly type: "granted"; readonly calledMs: number })
  /** It is about to write this number. */
  | (OfGrant & { readonly type: "adding"; readonly count: number })
  | (OfGrant & { readonly type: "added"; readonly count: number })
  /** A guard has refused the token: the number is not written. */
  | (OfGrant & { readonly type: "refused" })
  | (OfGrant & { readonly type: "releasing" })
  /** `isCertain`: it was given back, and had not been lost before. */
  | (OfGrant & { readonly type: "released"; readonly isCertain: boolean })
  /** Of the store: `id` names a call within its process. */
  | { readonly type: "called"; readonly id: number; readonly operation: KeyOperation }
  | { readonly type: "returned"; readonly id: number; readonly operation: KeyOperation | null }
  /** A root found that it holds the roots' own lock. It read the clock, `sinceMs`, before it looked. */
  | { readonly type: "holding"; readonly token: number; readonly sinceMs: number }
  | { readonly type: "ended"; readonly why: string }
  | { readonly type: "leads"; readonly term: number }
  | { readonly type: "failed"; readonly what: string };

export type AgreementRecord = Journaled<AgreementEvent>;
