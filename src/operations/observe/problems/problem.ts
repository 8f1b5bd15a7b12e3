/** What a check of a running application returns. The overview and `doctor` both show it. It runs in browsers, too. */
import { counted } from "../words.js";

export interface Problem {
  /** `unknown`: the part could not be checked. */
  readonly state: "failed" | "blocked" | "paused" | "retrying" | "slow" | "warning" | "unknown";
  readonly text: string;
  /** What to do, in words that fit both the dashboard and the terminal. */
  readonly remedy: string;
  /** The dashboard's screen on which the operator acts. */
  readonly link: readonly [screen: string, id?: string, query?: Readonly<Record<string, string>>];
  /** What replaces the link in a terminal: the commands, and the ids to give them. */
  readonly commands?: string;
  /** The paths of the sites whose absence it reports, which `nodeProblems` then leaves out. */
  readonly sites?: readonly string[];
  /** `doctor` fails for it, instead of warning. */
  readonly isFatal?: boolean;
  /** The code of the error that left the part unchecked. */
  readonly code?: string;
}

export interface Report {
  /** The name under which `doctor` lists it. */
  readonly check: string;
  readonly problems: readonly Problem[];
  /** What `doctor` prints if there is no problem. Without it, `doctor` prints nothing then. */
  readonly summary?: string;
}

/** The most items of one sort that are named. */
export const NAMED_MAX = 5;

/** Returns nothing for a count of 0. A count of `countMax` is a lower bound. */
export function ifAny(count: number, noun: string, problem: Omit<Problem, "text">, countMax = Infinity): Problem[] {
  if (count === 0) return [];
  return [{ ...problem, text: `${count < countMax ? "" : "At least "}${counted(count, noun)}` }];
}

export function named(names: readonly string[]): string {
  return `${names.slice(0, NAMED_MAX).join(", ")}${names.length > NAMED_MAX ? ", …" : ""}`;
}
