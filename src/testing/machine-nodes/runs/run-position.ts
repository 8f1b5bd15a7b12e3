/**
 * Says where a run is after a step, in three degrees of detail, so that a search can tell whether it has been there.
 *
 * - The _place_ is the states of the tree and of the machines.
 * - The _situation_ adds the order of the timers, the running stand-ins, the document and the queues of the locks.
 *   Neither grows without bound.
 * - The _exact state_ adds the contexts, the inner machines, the history states and the timers' ages.
 */
import { type AnyActorRef, isMachineSnapshot } from "xstate";
import { canonical } from "../../actors/canonical.js";
import { type RestingState, restingStatesOf } from "../resting-states.js";
import type { RunLocks } from "./run-locks.js";
import type { MemberTimer, RunMachines } from "./run-machines.js";
import type { TreeSteps } from "../tree-steps.js";

/** A situation counts this many timers of one type, so that one which is never cancelled makes a bounded difference. */
const SAME_TIMERS_MAX = 2;

/** A timer that other timers have preceded. */
export interface AgeingTimer {
  readonly name: string;
  /** How many further timers precede it, if they keep their pace. */
  readonly waitsLeft: number;
}

export interface RunPosition {
  /** The place without the descendants. */
  readonly ownPlace: string;
  readonly place: string;
  readonly situation: string;
  readonly contexts: string;
  readonly exactState: string;
  /** Empty unless the tree is healthy. */
  readonly resting: readonly RestingState[];
  readonly ageing: readonly AgeingTimer[];
}

/** The position of each run that has no further step. */
export const OVER: RunPosition = {
  ownPlace: "over",
  place: "over",
  situation: "over",
  contexts: "",
  exactState: "over",
  resting: [],
  ageing: [],
};

export function positionOf(machines: RunMachines, tree: TreeSteps, locks: RunLocks): RunPosition {
  const { own, descendants, running, timers, asks } = machines;
  const ownPlace = JSON.stringify([tree.key, own.machine.states]);
  const place = ownPlace + descendants.map(({ prefix, machine }) => prefix + machine.states.join()).join(";");
  const standIns = running.flatMap(({ prefix, machine }) => machine.runningStandIns.map(({ name }) => prefix + name));
  const details = [
    boundedNamesOf(timers),
    [...new Set(standIns)],
    tree.documentIndex,
    tree.limitsCrashes,
    ...locks.key,
  ];
  const situation = place + JSON.stringify(details);
  const contexts = asks.withoutIds(running.map(({ machine }) => canonical(machine.view?.context)).join());
  const inner = running.map(({ machine }) => innerStateOf(machine.snapshot));
  const exactState =
    situation + contexts + asks.withoutIds(JSON.stringify([inner, standIns, timers.map(({ held }) => held.age)]));
  const resting = tree.isHealthy ? running.flatMap(restingStatesOf) : [];
  const nowMs = own.node.clock.wallNow();
  const ageing = timers.filter(({ held }) => held.age > 0).map((timer) => toAgeing(timer, nowMs));
  return { ownPlace, place, situation, contexts, exactState, resting, ageing };
}

export function nameOfTimer({ member, event }: MemberTimer): string {
  return member.prefix + event;
}

function boundedNamesOf(timers: readonly MemberTimer[]): readonly string[] {
  const names = timers.map(nameOfTimer);
  const countBefore = (name: string, index: number): number =>
    names.slice(0, index).filter((each) => each === name).length;
  return names.filter((name, index) => countBefore(name, index) < SAME_TIMERS_MAX);
}

function toAgeing(timer: MemberTimer, nowMs: number): AgeingTimer {
  const { age, delayMs, dueAtMs } = timer.held;
  const leftMs = Math.max(0, dueAtMs - nowMs);
  const paceMs = Math.max(1, (delayMs - leftMs) / age);
  return { name: nameOfTimer(timer), waitsLeft: leftMs / paceMs };
}

/** What a machine's value and context do not tell: its history states, and the state of the actors below it. */
export function innerStateOf(snapshot: unknown): unknown {
  if (!isMachineSnapshot(snapshot)) return null;
  const history = Object.values(snapshot.historyValue ?? {}).map((nodes) => nodes.map(({ id }) => id));
  const inner = Object.values<AnyActorRef | undefined>(snapshot.children).map((child): unknown => {
    const its: unknown = child?.getSnapshot();
    return isMachineSnapshot(its) ? [its.value, canonical(its.context), innerStateOf(its)] : null;
  });
  return [history, inner];
}
