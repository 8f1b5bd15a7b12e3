/** What a benchmark is: one question, and subjects that are measured in turn to answer it. */

/**
 * How thorough a run is. "smoke" takes seconds and shows only that the benchmark works. "short", the default, gives a usable
 * answer in about a minute. "long" has more runs, larger sizes and more variants.
 */
export type Length = "smoke" | "short" | "long";

export interface BenchOptions {
  readonly length: Length;
  /** Operations of one measurement; null for the benchmark's own number. */
  readonly operations: number | null;
  /** How long a benchmark that goes by time measures; null for the benchmark's own time. */
  readonly minutes: number | null;
  /** Whether those are compared with that must be installed first. */
  readonly peers: boolean;
  /** The one of the benchmark's `parts` to measure. @default all */
  readonly part?: string | undefined;
  /** The folder of the build that `builds` or `service` compares with. @default the previous release */
  readonly against?: string | undefined;
  /** The folder into which `service` or the part `streams` of `commands` writes CPU profiles. @default none are taken */
  readonly profile?: string | undefined;
}

/** One figure of one run. */
export interface Reading {
  /** For a subject that measures several variants at once. @default the subject's variant */
  readonly variant?: string;
  readonly case: string;
  readonly unit: string;
  readonly value: number;
}

/** What is measured in turn with others. */
export interface Subject {
  /** What is compared, for example "node.command()"; empty if there is nothing to compare. */
  readonly variant: string;
  readonly measure: () => Promise<readonly Reading[]>;
}

/** Measures the subjects in all runs. Subjects marked `isSlow` get one run and no warm-up, unless the length is "long". */
export type Measure = (subjects: readonly Subject[], options?: { readonly isSlow: boolean }) => Promise<void>;

/** A limit on the ratio to a peer or a floor in the same run, so that it does not depend on the machine's speed. */
export interface Goal {
  readonly is: ">=" | "<=";
  readonly limit: number;
  /** The variant of the peer or floor. */
  readonly against: string;
}

export interface Bench {
  readonly name: string;
  readonly question: string;
  /** Runs of the default length. */
  readonly runs: number;
  /** First runs that are thrown away, for just-in-time compilation: much code takes seconds until it is as fast as it gets. */
  readonly warmUps: number;
  /** Replaces `runs` and `warmUps` in a long run. */
  readonly long?: { readonly runs: number; readonly warmUps?: number };
  /** `operations` of a smoke run. */
  readonly smokeOperations?: number;
  /** The variant that the others are compared with, or null. */
  readonly baseline: string | null;
  /** By variant, which one it is compared with where that is not the baseline. */
  readonly comparedWith?: Readonly<Record<string, string>>;
  /** The runs are independent samples, so each ratio gets a confidence interval. No run is left out to save time. */
  readonly hasIntervals?: boolean;
  /** By variant and case as a row names them: "node.command(), 1 in flight, p50". */
  readonly goals?: Readonly<Record<string, Goal>>;
  /** What a reader of the results has to know beside the figures. */
  readonly notes?: readonly string[];
  /** The names of the parts that can be measured alone. */
  readonly parts?: readonly string[];
  /** Sets the stage, has the subjects measured, and clears up. */
  stage(options: BenchOptions, measure: Measure): Promise<void>;
}

export interface TakenReading extends Reading {
  readonly variant: string;
}

export interface RunOptions extends BenchOptions {
  /** Null for the benchmark's own number. */
  readonly runs: number | null;
  readonly tell: (line: string) => void;
}

/** A short benchmark starts no repeated run after this time, so that it also ends soon on a slow machine. */
const SHORT_BUDGET_MS = 120_000;

/** Measures the subjects run by run (A B C A B C …), so that a noisy minute troubles all of them. */
export async function takeReadings(bench: Bench, options: RunOptions): Promise<readonly TakenReading[]> {
  const taken: TakenReading[] = [];
  const hasBudget = options.length === "short" && options.runs === null && bench.hasIntervals !== true;
  const deadlineMs = hasBudget ? performance.now() + SHORT_BUDGET_MS : Infinity;
  await bench.stage(withSmokeSize(bench, options), async (subjects, { isSlow } = { isSlow: false }) => {
    const { runs, warmUps } = repetitions(bench, options, isSlow);
    for (let run = 1 - warmUps; run <= runs; run++) {
      if (run > 1 && performance.now() > deadlineMs) return options.tell(`out of time after run ${run - 1}`);
      options.tell(run <= 0 ? "warming up" : `run ${run} of ${runs}`);
      const readings = await measureOnce(subjects);
      if (run > 0) taken.push(...readings);
    }
  });
  return taken;
}

function withSmokeSize({ smokeOperations }: Bench, options: BenchOptions): BenchOptions {
  if (options.length !== "smoke") return options;
  return { ...options, operations: options.operations ?? smokeOperations ?? null };
}

function repetitions(bench: Bench, { length, runs }: RunOptions, isSlow: boolean): Pick<Bench, "runs" | "warmUps"> {
  if (length === "long")
    return { runs: runs ?? bench.long?.runs ?? bench.runs, warmUps: bench.long?.warmUps ?? bench.warmUps };
  if (length === "smoke" || isSlow) return { runs: runs ?? 1, warmUps: 0 };
  return { runs: runs ?? bench.runs, warmUps: bench.warmUps };
}

async function measureOnce(subjects: readonly Subject[]): Promise<readonly TakenReading[]> {
  const readings: TakenReading[] = [];
  for (const { variant, measure } of subjects) {
    readings.push(...(await measure()).map((reading) => ({ variant, ...reading })));
  }
  return readings;
}
