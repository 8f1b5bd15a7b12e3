/**
 * Chooses what a sequence diagram shows of the histories that were read. Without bounds a large tree would be unreadable,
 * and without a share for each machine, a busy one would push out the rare event that explains a bug.
 *
 * The _scope_ is a node's path, which includes the nodes below it, or an actor's `kind/id`. It is empty for the whole tree.
 */
import { pathBelow } from "../../../tree/protocol/path.js";
import type { OffsetRange } from "./clocks.js";

/** An event that a machine has processed. `from` is empty for its own events, and if the sender is not known. */
export interface MachineStep {
  /** The machine that took the step. */
  readonly to: string;
  readonly from: string;
  readonly isFromMachine: boolean;
  readonly atMs: number;
  readonly event: string;
  /** The state after it. */
  readonly state: string;
  /** How many of the machine's steps are missing between the one before and this one. */
  readonly missingBefore: number;
  readonly whyIgnored?: string;
  /** Set if the step has crashed the machine, or paused a durable actor. Empty if the error is no longer known. */
  readonly error?: string;
}

export interface History {
  /** A node's path, or an actor's `kind/id`. */
  readonly name: string;
  readonly type: "node" | "live" | "durable";
  /** `unknown` if the machine was not read, or could not be. */
  readonly status: string;
  readonly state: string;
  /** Why it could not be read. */
  readonly problem: string;
  /** It has ended, as most machines do in time, so it is no problem that it cannot be read. */
  readonly isGone?: boolean;
  /** How far its clock is ahead of the reader's; null if that is not known. */
  readonly offset: OffsetRange | null;
  /** Oldest first. */
  readonly steps: readonly MachineStep[];
}

const COLUMNS_MAX = 12;
const STEPS_MAX = 500;

export function isActorName(name: string): boolean {
  return name.includes("/");
}

export function isInScope(scope: string, name: string): boolean {
  if (scope === "" || scope === name) return true;
  return !isActorName(name) && pathBelow(scope, name) !== null;
}

export function isProblem({ whyIgnored, error }: MachineStep): boolean {
  return whyIgnored !== undefined || error !== undefined;
}

/** The machines that have sent the events of these histories, the latest of each history first. */
export function sendersTo(histories: readonly History[]): string[] {
  const steps = histories.flatMap((history) => history.steps.toReversed());
  return [...new Set(steps.filter(({ isFromMachine }) => isFromMachine).map(({ from }) => from))];
}

/** Keeps the wanted steps. What was missing before a step that is dropped is counted at the next one. */
export function filtered(history: History, isWanted: (step: MachineStep) => boolean): History {
  const steps: MachineStep[] = [];
  let missingBefore = 0;
  for (const step of history.steps) {
    missingBefore += step.missingBefore;
    if (!isWanted(step)) continue;
    steps.push({ ...step, missingBefore });
    missingBefore = 0;
  }
  return { ...history, steps };
}

/** Prefers machines with a problem and the senders of its event, and then those that have stepped last. Each brings its senders, while there is room. Machines that are `gone` or done come last. */
export function chooseColumns(histories: readonly History[], scope: string, gone: ReadonlySet<string>): string[] {
  const ranked = histories.toSorted(
    (one, other) =>
      Number(other.name === scope) - Number(one.name === scope) ||
      Number(hasProblem(other)) - Number(hasProblem(one)) ||
      latestMsOf(other) - latestMsOf(one),
  );
  const withProblem = ranked.filter((history) => history.name === scope || hasProblem(history));
  const withSenders = ranked.flatMap((history) => [history.name, ...sendersTo([history]).slice(0, COLUMNS_MAX / 2)]);
  const causes = sendersTo(withProblem.map((history) => filtered(history, isProblem)));
  const names = [...withProblem.map(({ name }) => name), ...causes, ...withSenders, ...sendersTo(ranked)];
  const done = histories.filter((history) => history.status === "done" && !hasProblem(history));
  const ended = new Set([...gone, ...done.map(({ name }) => name)]);
  const isSpare = (name: string): number => Number(ended.has(name) && name !== scope && !causes.includes(name));
  return [...new Set(names)].toSorted((one, other) => isSpare(one) - isSpare(other)).slice(0, COLUMNS_MAX);
}

function hasProblem(history: History): boolean {
  return isUnreadable(history) || history.steps.some(isProblem);
}

export function isUnreadable({ problem, isGone }: History): boolean {
  return problem !== "" && isGone !== true;
}

function latestMsOf({ steps }: History): number {
  return steps.at(-1)?.atMs ?? 0;
}

/** Shortens the longest histories until all fit, and counts their earlier steps as missing. */
export function shortened(histories: readonly History[]): History[] {
  const lengths = histories.map(({ steps }) => steps.length);
  let share = Math.min(STEPS_MAX, Math.max(0, ...lengths));
  while (lengths.reduce((sum, length) => sum + Math.min(length, share), 0) > STEPS_MAX) share -= 1;
  return histories.map((history) => {
    const [first, ...later] = history.steps.slice(-share);
    if (first === undefined) return history;
    const cut = history.steps.slice(0, -share);
    const missingBefore = cut.reduce((sum, step) => sum + step.missingBefore + 1, first.missingBefore);
    return { ...history, steps: [{ ...first, missingBefore }, ...later] };
  });
}
