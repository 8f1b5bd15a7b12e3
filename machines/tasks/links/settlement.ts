/**
 * Decides what follows when a link _settles_ an original: it tells the original's queue how the copy has ended. That
 * report can be late or repeated, and the original may have been cancelled or retried meanwhile. `requests.ts` defines
 * link, original and copy.
 *
 * A _round_ counts an original's retries by hand. A link's _claim_ is its hold on the original, as a worker of that queue.
 */
import type { CopyEnd } from "./requests.js";

/** What the link reports. */
export interface Report {
  /** `none` if the link has found no copy. */
  readonly copy: CopyEnd["state"] | "none";
  readonly round: number;
}

export type OriginalState =
  | { readonly state: "unfinished"; readonly round: number }
  | { readonly state: "completed" }
  /** Cancelled, dead, expired or forgotten. */
  | { readonly state: "givenUp" };

export type Settlement =
  /** The original goes on: there is no copy, or the failure belongs to an earlier round. */
  | "stillOpen"
  /** The original gets the copy's result or error. */
  | "ends"
  /** The copy has done work that was given up, which an operator must learn of. */
  | "late"
  /** The original has ended, and the report adds nothing. */
  | "duplicate";

/** The decision of the original's queue. */
export function classifySettlement({ copy, round }: Report, original: OriginalState): Settlement {
  switch (original.state) {
    case "unfinished":
      if (copy === "completed") return "ends";
      return copy === "failed" && original.round <= round ? "ends" : "stillOpen";
    case "completed":
      return "duplicate";
    case "givenUp":
      return copy === "completed" ? "late" : "duplicate";
    default:
      return original satisfies never;
  }
}

/** What the link knows once the queue has answered. */
export interface LinkState {
  /** The queue's answer: whether the original goes on. */
  readonly isUnfinished: boolean;
  /** Whether the link was told that the reported round was given up. */
  readonly isWithdrawn: boolean;
  /** The round of the claim that the link still has, or null. */
  readonly claimRound: number | null;
}

export interface FollowUp {
  /** With a claim, the link creates or retries the copy once more. */
  readonly keepsClaim: boolean;
  /** A released copy no longer counts against a quota, and its queue may forget it. */
  readonly releasesCopy: boolean;
}

/** The link's decision. */
export function afterSettlement({ copy, round }: Report, link: LinkState): FollowUp {
  const { isUnfinished, isWithdrawn, claimRound } = link;
  const isCopyLost = isUnfinished && copy === "none" && !isWithdrawn;
  const keepsClaim = claimRound !== null && (isCopyLost || claimRound > round);
  // A retried original may wait for a slot, whose holder waits for the quota that the failed copy takes.
  const releasesCopy = !isUnfinished || (copy === "failed" && !keepsClaim);
  return { keepsClaim, releasesCopy };
}
