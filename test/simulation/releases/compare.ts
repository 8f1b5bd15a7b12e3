/**
 * Compares two builds on the programs of one seed.
 *
 * Most programs run once on each build. A measure that looks worse there is a _suspect_, and the program runs again under
 * other timings until the verdict is clear. The first timing does not count then, because it was chosen for looking bad.
 *
 * An error that a build does not catch would end a real process. It ends the run, whose timing then has no measures.
 */
import type { Build } from "./builds.js";
import { INTENDED_CHANGES, intendedChangeFor } from "./intended-changes.js";
import type { Measure, Measures } from "./measures.js";
import { drawPrograms, type Program, runProgram } from "./programs/program.js";
import { mean, type Pair, verdictOf } from "./verdict.js";

export interface Builds {
  readonly older: Build;
  readonly newer: Build;
}

/** What has become of a suspect. */
export interface Finding {
  readonly measure: string;
  readonly outcome: "noise" | "undecided" | "intended" | "loss";
  readonly pairs: readonly Pair[];
  /** The intended change that explains the loss, or the stack of an uncaught error. */
  readonly reason: string | null;
}

interface Results {
  readonly older: Measures;
  readonly newer: Measures;
}

/** What each build has thrown under one timing, or null. */
interface Errors {
  readonly older: Error | null;
  readonly newer: Error | null;
}

export const UNCAUGHT_ERRORS = "uncaught errors";

export interface Comparison extends Results {
  readonly seed: number;
  readonly program: Program;
  readonly findings: readonly Finding[];
}

/** The numbers of timings after which the suspects are judged. */
const ROUNDS = [6, 12, 24];
/** Above the last round, so that no two seeds share a timing. */
const TIMINGS_PER_SEED = 100;

export async function compareSeed(builds: Builds, seed: number): Promise<Comparison[]> {
  const comparisons: Comparison[] = [];
  for (const program of drawPrograms(seed)) comparisons.push(await compareProgram(builds, seed, program));
  return comparisons;
}

export async function compareProgram(builds: Builds, seed: number, program: Program): Promise<Comparison> {
  const errors: Errors[] = [];
  const runBoth = async (index: number): Promise<Results | null> => {
    const timing = seed * TIMINGS_PER_SEED + index;
    const older = await runProgram(builds.older, program, timing).catch(toError);
    const newer = await runProgram(builds.newer, program, timing).catch(toError);
    errors.push({ older: older instanceof Error ? older : null, newer: newer instanceof Error ? newer : null });
    return older instanceof Error || newer instanceof Error ? null : { older, newer };
  };
  const first = (await runBoth(0)) ?? { older: {}, newer: {} };
  const suspects = Object.entries(first.older).filter(
    ([name, { kind }]) => verdictOf(kind, pairsOf(name, [first])) !== "no loss",
  );
  const reruns: Results[] = [];
  let index = 1;
  for (const timings of suspects.length === 0 ? [] : ROUNDS) {
    for (; index <= timings; index++) {
      const results = await runBoth(index);
      if (results !== null) reruns.push(results);
    }
    if (suspects.every(([name, { kind }]) => verdictOf(kind, pairsOf(name, reruns)) !== "undecided")) break;
  }
  const findings = suspects.map(([name, { kind }]) => findingOf(builds, program, { name, kind }, reruns));
  return { seed, program, ...first, findings: [...findings, ...findingsOfErrors(errors)] };
}

function toError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

/** One uncaught error of the newer build is a loss, unless the older build has one under the same timing. */
function findingsOfErrors(errors: readonly Errors[]): Finding[] {
  const ofNewer = errors.filter(({ newer }) => newer !== null);
  if (ofNewer.length === 0) return [];
  const lost = ofNewer.find(({ older }) => older === null);
  const pairs = errors.map(({ older, newer }) => ({ older: Number(older !== null), newer: Number(newer !== null) }));
  const reason = (lost ?? ofNewer[0])?.newer?.stack ?? null;
  return [{ measure: UNCAUGHT_ERRORS, outcome: lost === undefined ? "undecided" : "loss", pairs, reason }];
}

function findingOf(
  builds: Builds,
  program: Program,
  { name, kind }: { readonly name: string; readonly kind: Measure["kind"] },
  reruns: readonly Results[],
): Finding {
  const pairs = pairsOf(name, reruns);
  const verdict = verdictOf(kind, pairs);
  if (verdict !== "loss")
    return { measure: name, outcome: verdict === "no loss" ? "noise" : verdict, pairs, reason: null };
  const meansOf = (measure: string): Pair => meanPair(pairsOf(measure, reruns));
  const loss = { program, measure: name, meansOf };
  const reason = intendedChangeFor(INTENDED_CHANGES, builds.older.name, loss)?.what ?? null;
  return { measure: name, outcome: reason === null ? "loss" : "intended", pairs, reason };
}

export function meanPair(pairs: readonly Pair[]): Pair {
  return { older: mean(pairs.map(({ older }) => older)), newer: mean(pairs.map(({ newer }) => newer)) };
}

function pairsOf(name: string, results: readonly Results[]): Pair[] {
  return results.map(({ older, newer }) => ({ older: countOf(older, name), newer: countOf(newer, name) }));
}

function countOf(measures: Measures, name: string): number {
  const measure = measures[name];
  if (measure === undefined) throw new Error(`a run has no measure ${JSON.stringify(name)}`);
  return measure.count;
}

export function hasLoss({ findings }: Comparison): boolean {
  return findings.some(({ outcome }) => outcome === "loss");
}
