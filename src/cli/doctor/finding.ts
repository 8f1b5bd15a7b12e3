import type { Problem, Report } from "../../operations/observe/problems/problem.js";
import { withCommands } from "../terminal/advice.js";

/** What one check of `fractal-tree doctor` has found. */
export interface Finding {
  readonly check: string;
  /** `skip`: it could not be checked, and `cure` says how it can. */
  readonly status: "ok" | "warn" | "fail" | "skip";
  readonly found: string;
  /** What to do; absent if all is well. */
  readonly cure?: string;
}

/** A fault, and whether it is there. */
export type Rule = readonly [applies: boolean, status: "warn" | "fail", cure: string];

/** By the first rule that applies. */
export function judged(check: string, found: string, ...rules: readonly Rule[]): Finding {
  const rule = rules.find(([applies]) => applies);
  return rule === undefined ? { check, status: "ok", found } : { check, status: rule[1], found, cure: rule[2] };
}

/** One finding for each problem, or else the report's summary. */
export function findingsOf({ check, problems, summary }: Report): readonly Finding[] {
  if (problems.length > 0) return problems.map((problem) => findingOf(check, problem));
  return summary === undefined ? [] : [judged(check, summary)];
}

function findingOf(check: string, { text: found, remedy, commands, isFatal, code }: Problem): Finding {
  if (code === "NOT_HOSTED") return judged(check, "the root does not host this service");
  if (code === "FORBIDDEN") return { check, status: "skip", found, cure: "give another name with --as" };
  const cure = commands === undefined ? remedy : `${remedy}; ${commands}`;
  return { check, status: isFatal === true ? "fail" : "warn", found: withCommands(found), cure: withCommands(cure) };
}

/** Says where the runs of a finding are kept. */
export function foundIn(where: string, finding: Finding): Finding {
  return { ...finding, found: `${where}: ${finding.found}` };
}

export function isOlder(version: string, than: string): boolean {
  return version.localeCompare(than, "en", { numeric: true }) < 0;
}
