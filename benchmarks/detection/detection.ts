/**
 * How fast a silent child is suspected and given up, against how often that is a mistake: in virtual time, over levels of
 * loss, delay and stalls, beside the rules of other systems in the same traces; then the proof of the stated stall. All of
 * that follows from seeds: the same number of runs and operations gives the same rows on any machine.
 *
 * Last, in real time, how long recovery takes for each kind of child.
 */
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import type { Bench, BenchOptions, Measure, Subject } from "../harness/bench.js";
import { type Conditions, OURS } from "./detection-arena.js";
import { FIXED, MOLECULER, PEKKO } from "./detection-peers.js";
import { FORGIVEN_MS, prove } from "./detection-proof.js";
import { recoverySubjects } from "./detection-recovery.js";
import { measureReturn } from "./detection-return.js";
import { toReadings, type Trace, traceOf } from "./detection-trace.js";

const KILLS = 300;
const PROOF_RUNS = 1_000;
const RECOVERIES = { smoke: 1, short: 8, long: 50 };

interface Level {
  readonly loss?: number;
  readonly delayMs?: number;
  readonly stallMs?: number;
  readonly parentStalls?: true;
}

const LEVELS: readonly Level[] = [
  {},
  { loss: 0.05 },
  { loss: 0.2 },
  { delayMs: 300 },
  { stallMs: 500 },
  { stallMs: 2_000 },
  { stallMs: 5_000 },
  { stallMs: 8_000 },
  { loss: 0.05, delayMs: 300, stallMs: 2_000 },
  { loss: 0.2, stallMs: 5_000 },
  { loss: 0.2, stallMs: FORGIVEN_MS, parentStalls: true },
];

const FAST = "fractal-tree, fast";
const FAST_FORGIVEN_MS = 1_000;
const FAST_LEVELS: readonly Level[] = [
  {},
  { stallMs: FAST_FORGIVEN_MS },
  { loss: 0.2, stallMs: FAST_FORGIVEN_MS, parentStalls: true },
  { loss: 0.05, delayMs: 300, stallMs: 2_000 },
  { stallMs: 5_000 },
];

/** "loss 20 %, 1-5 ms, stalls 5 s" */
function labelOf({ loss = 0, delayMs = 5, stallMs = 0, parentStalls }: Level): string {
  const stalls = stallMs === 0 ? "no stalls" : `stalls ${stallMs / 1_000} s`;
  return `loss ${loss * 100} %, 1-${delayMs} ms, ${stalls}${parentStalls === true ? " of all" : ""}`;
}

function conditionsOf({ loss = 0, delayMs = 5, stallMs = 0, parentStalls }: Level): Conditions {
  const stallsMs = stallMs === 0 ? null : ([stallMs, stallMs] as const);
  return { drop: loss, maxDelayMs: delayMs, stallsMs, parentStalls: parentStalls === true };
}

export const detection: Bench = {
  name: "detection",
  question: "How fast is a death noticed, how often is a live child declared dead, and how long does recovery take?",
  runs: 1,
  warmUps: 0,
  smokeOperations: 1,
  baseline: FIXED,
  notes: [
    "Detection is simulated in virtual time. The same traces are judged by a fixed 5-second timeout and by models of Moleculer's and Apache Pekko's default rules. A false death is a live child that is declared dead, and a child-hour is one child observed for an hour. Recovery, until the parent is `SYNCHRONIZED` again, is measured in real time.",
  ],
  stage,
};

async function stage({ length, operations }: BenchOptions, measure: Measure): Promise<void> {
  const kills = operations ?? KILLS;
  const runs = operations ?? PROOF_RUNS;
  let firstSeed = 1;
  const proof = (): ReturnType<typeof prove> => prove((firstSeed += runs) - runs, runs);
  await using server = await startNatsServer();
  await measure([
    ...LEVELS.flatMap((level) => toSubjects(level, kills)),
    ...FAST_LEVELS.map((level) => toFastSubject(level, kills)),
    { variant: "proof", measure: proof },
    ...recoverySubjects(server.url, operations ?? RECOVERIES[length]),
    { variant: "remote", measure: () => measureReturn(server.url) },
  ]);
}

/** One trace of each run serves all detectors; the first subject makes it. */
function toSubjects(level: Level, kills: number): readonly Subject[] {
  let trace: Trace | null = null;
  let seed = 0;
  const measure = (detector: string) => async () => {
    if (detector === OURS || trace === null) trace = await traceOf(conditionsOf(level), ++seed, kills);
    return toReadings(trace, detector, labelOf(level));
  };
  return [OURS, FIXED, MOLECULER, PEKKO].map((variant) => ({ variant, measure: measure(variant) }));
}

function toFastSubject(level: Level, kills: number): Subject {
  let seed = 0;
  const conditions: Conditions = { ...conditionsOf(level), detection: "fast" };
  return {
    variant: FAST,
    measure: async () => toReadings(await traceOf(conditions, ++seed, kills), OURS, labelOf(level)),
  };
}
