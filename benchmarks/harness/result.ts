/** The readings of one run of a benchmark, as `results/` stores them. */
import type { Bench, Length } from "./bench.js";
import type { Environment } from "./environment.js";
import type { Row } from "./rows.js";

/** Where and how a benchmark was run. */
export interface Origin {
  readonly environment: Environment;
  readonly length: Length;
  /** What else was given on the command line: "--operations 200". */
  readonly options: string;
}

interface EarlierRun extends Origin {
  /** The rows that are still from this run. */
  readonly cases: readonly string[];
}

export interface Result extends Origin, Pick<Bench, "name" | "question"> {
  readonly notes: readonly string[];
  readonly tookSeconds: number;
  readonly rows: readonly Row[];
  /** After a run of some parts: where the rows of the other parts come from. */
  readonly earlier?: readonly EarlierRun[];
}

/** Adds the saved rows that a run of some parts has not replaced. A replaced row takes its baseline with it. */
export function withOtherParts(result: Result, saved: Result): Result {
  const replaced = saved.rows.filter((old) => result.rows.some((row) => row.case === old.case));
  const isOutdated = (old: Row): boolean =>
    replaced.some((row) => row.reading === old.reading && [row.variant, row.against].includes(old.variant));
  const kept = saved.rows.filter((old) => !isOutdated(old));
  const keptCases = new Set(kept.map((row) => row.case));
  const { environment, length, options, earlier = [] } = saved;
  const older = earlier.map((run) => ({ ...run, cases: run.cases.filter((each) => keptCases.has(each)) }));
  const cases = [...keptCases].filter((each) => !older.some((run) => run.cases.includes(each)));
  const runs = [...older, { environment, length, options, cases }];
  return { ...result, rows: [...kept, ...result.rows], earlier: runs.filter((run) => run.cases.length > 0) };
}
