/** The readings of one run of a benchmark, as `results/` stores them. */
import type { Bench, Length } from "./bench.js";
import type { Environment } from "./environment.js";
import type { Row } from "./rows.js";

export interface Result extends Pick<Bench, "name" | "question" | "chart"> {
  readonly notes: readonly string[];
  readonly environment: Environment;
  readonly length: Length;
  /** What else was given on the command line: "--operations 200". */
  readonly options: string;
  readonly tookSeconds: number;
  readonly rows: readonly Row[];
}
