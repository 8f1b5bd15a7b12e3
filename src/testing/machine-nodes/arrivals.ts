/**
 * Folds the ordinary arrivals of a long failing path, so that the steps which cause the failure stand out.
 *
 * With races, each call between machines is a step. It is _ordinary_ if it is not late and overtakes no other. Only one
 * step can be that at a time, so `replay` needs nothing but their number.
 */
import type { MachineRun } from "./runs/machine-run.js";
import { lineOfStep, type RunStep, statesOfLine } from "./runs/run-step.js";

/** A path of at most so many steps is shown in full. */
const UNFOLDED_MAX = 12;
const TYPES_MAX = 6;
const FOLDED = /^(\d+) arrivals in order\b/;

/** The events' types of each run's ordinary arrivals, by the position of the step. */
const ordinaryOfRuns = new WeakMap<MachineRun, Map<number, string>>();

export function isOrdinaryArrival({ looseId, isLate, isDeviation }: RunStep): boolean {
  return looseId?.includes(" gets a call from ") === true && isLate !== true && isDeviation !== true;
}

/** Call it before the run takes the step. */
export function noteArrival(run: MachineRun, step: RunStep): void {
  if (!isOrdinaryArrival(step)) return;
  const ordinary = ordinaryOfRuns.get(run) ?? new Map<number, string>();
  ordinaryOfRuns.set(run, ordinary);
  const [, types = ""] = / gets (.*) from /s.exec(step.sort ?? "") ?? [];
  ordinary.set(run.taken.length, types);
}

/** How many ordinary arrivals a line stands for; 0 if it is a step of its own. */
export function foldedCountOf(line: string): number {
  return Number(FOLDED.exec(line)?.[1] ?? 0);
}

/** `texts` are those of the run's steps up to its failure. The last one always keeps its line. */
export function foldedLines(run: MachineRun, texts: readonly string[]): readonly string[] {
  const ordinary = ordinaryOfRuns.get(run);
  if (ordinary === undefined || texts.length <= UNFOLDED_MAX) return texts;
  const lines: string[] = [];
  for (let from = 0; from < texts.length;) {
    const types: string[] = [];
    for (let at = from; ordinary.has(at) && at < texts.length - 1; at++) types.push(ordinary.get(at) as string);
    const group = texts.slice(from, from + Math.max(1, types.length));
    lines.push(group.length === 1 ? (group[0] as string) : foldedLine(group, types));
    from += group.length;
  }
  return lines;
}

function foldedLine(texts: readonly string[], types: readonly string[]): string {
  const distinct = [...new Set(types.flatMap((each) => each.split(",")))];
  const listed = distinct.slice(0, TYPES_MAX).join(", ") + (distinct.length > TYPES_MAX ? " and others" : "");
  return lineOfStep(`${texts.length} arrivals in order (${listed})`, lastStatesOf(texts));
}

/** A line ends with the node's own states, and then those of each descendant that has changed, behind its path. */
function lastStatesOf(texts: readonly string[]): string {
  const byMachine = new Map<string, string>();
  for (const text of texts) {
    const parts = statesOfLine(text).split("; ");
    for (const part of parts) byMachine.set(part.slice(0, part.indexOf(": ") + 1), part);
  }
  return [...byMachine.values()].filter(Boolean).join("; ");
}
