/**
 * When a step runs, by how its dependencies have ended: the twelve trigger rules of Apache Airflow.
 *
 * WT1. A verdict is given as soon as no further end can change it, and no sooner: it never depends on the order of the ends.
 */

/** How many dependencies have ended in which way, and how many have not. */
export interface Tally {
  open: number;
  completed: number;
  failed: number;
  upstream_failed: number;
  skipped: number;
}

export type Verdict = "wait" | "run" | "skipped" | "upstream_failed";

const hasFailure = (tally: Tally): boolean => tally.failed + tally.upstream_failed > 0;
const atLast = (tally: Tally, verdict: Verdict): Verdict => (tally.open > 0 ? "wait" : verdict); // WT1

const RULES = {
  all_success: (tally) =>
    hasFailure(tally) ? "upstream_failed" : atLast(tally, tally.skipped > 0 ? "skipped" : "run"),
  all_failed: (tally) => (tally.completed + tally.skipped > 0 ? "skipped" : atLast(tally, "run")),
  all_done: (tally) => atLast(tally, "run"),
  all_done_min_one_success: (tally) =>
    tally.skipped > 0 ? "skipped" : atLast(tally, tally.completed > 0 ? "run" : "upstream_failed"),
  all_skipped: (tally) => (tally.completed > 0 || hasFailure(tally) ? "skipped" : atLast(tally, "run")),
  one_failed: (tally) => (hasFailure(tally) ? "run" : atLast(tally, "skipped")),
  one_success: (tally) =>
    tally.completed > 0 ? "run" : atLast(tally, hasFailure(tally) ? "upstream_failed" : "skipped"),
  one_done: (tally) => (tally.completed + tally.failed > 0 ? "run" : atLast(tally, "skipped")),
  none_failed: (tally) => (hasFailure(tally) ? "upstream_failed" : atLast(tally, "run")),
  none_failed_min_one_success: (tally) =>
    hasFailure(tally) ? "upstream_failed" : atLast(tally, tally.completed > 0 ? "run" : "skipped"),
  none_skipped: (tally) => (tally.skipped > 0 ? "skipped" : atLast(tally, "run")),
  always: () => "run",
} satisfies Record<string, (tally: Tally) => Verdict>;

export type TriggerRule = keyof typeof RULES;

export const TRIGGER_RULES = Object.keys(RULES) as readonly TriggerRule[];

/** These give the same verdict whether a mapped step counts as one dependency or as one for each element. */
const WHOLE_STEP_RULES: ReadonlySet<TriggerRule> = new Set(["all_success", "all_done", "none_failed", "always"]);

/** Whether a rule looks at the elements of a mapped dependency. */
export function countsElements(rule: TriggerRule = "all_success"): boolean {
  return !WHOLE_STEP_RULES.has(rule);
}

export function emptyTally(): Tally {
  return { open: 0, completed: 0, failed: 0, upstream_failed: 0, skipped: 0 };
}

/** A step without dependencies runs, whatever its rule. */
export function verdictOf(rule: TriggerRule, tally: Tally): Verdict {
  const isAlone = tally.open + tally.completed + tally.skipped === 0 && !hasFailure(tally);
  return isAlone ? "run" : RULES[rule](tally);
}
