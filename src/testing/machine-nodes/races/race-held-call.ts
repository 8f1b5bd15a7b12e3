/**
 * Decides when the held call of `race-rounds.ts` arrives.
 *
 * A _moment_ comes when the receiver has just taken a transition, an input has come since the hold began, and the receiver
 * would take one of the call's events. It is in a _later round_ if the receiver is in the same state as at the hold, and has
 * left it meanwhile or has just got another call. The more often a moment has been tried, the more likely a run waits for a later one.
 */
import type { AnyEventObject, AnyMachineSnapshot } from "xstate";
import type { MachineRun } from "../runs/machine-run.js";
import type { Site } from "./race-sites.js";
import { arrivalIdOf, type Travelling } from "./race-steps.js";
import type { TestedMachine } from "../tested-machine.js";

/** The chance of the arrival at an untried moment. */
const CHANCES = { laterRound: 0.6, other: 0.25 } as const;
/** The moment at which a repeat begins to wait behind the call. Every second run that sees it holds the repeat. */
const REPEAT = "repeat";

/** With `holdRepeat`, the call arrives and the next one of its sender is held. */
export type Decision = "hold" | "deliver" | "holdRepeat";

export class HeldCall {
  readonly #run: MachineRun;
  readonly #site: Site;
  /** The receiver's state when the hold began. */
  readonly #firstState: string;
  #hasHadInput = false;
  #hasLeftState = false;
  #isRepeat = false;
  /** Whether an event has waited behind the call at an earlier decision. */
  #hasHadBehind = false;

  private constructor(run: MachineRun, site: Site, { call }: Travelling) {
    this.#run = run;
    this.#site = site;
    this.#firstState = stateOf(run.machines.at(call.to)?.machine);
  }

  /** Returns null if the site's path has led elsewhere. */
  static at(run: MachineRun, site: Site): HeldCall | null {
    const travelling = travellingAt(run, site);
    return travelling === undefined ? null : new HeldCall(run, site, travelling);
  }

  noteInput(): void {
    this.#hasHadInput = true;
  }

  /** Call it before each step. */
  decide(random: () => number, { wasInput }: { readonly wasInput: boolean }): Decision {
    const travelling = travellingAt(this.#run, this.#site);
    if (travelling === undefined) return "deliver";
    if (this.#hasNewRepeat(travelling) && this.#takesRepeat()) {
      this.#isRepeat = true;
      this.#hasHadInput = false;
      return "holdRepeat";
    }
    const receiver = this.#run.machines.at(travelling.call.to)?.machine;
    const state = stateOf(receiver);
    const isSameState = state === this.#firstState;
    this.#hasLeftState ||= !isSameState;
    if (!this.#hasHadInput || receiver === undefined || receiver.record.transitions.size === 0) return "hold";
    if (!travelling.call.events.some((event) => wouldTake(receiver.snapshot, event))) return "hold";
    const { deliveries, laterRounds } = this.#site.sort;
    const isLaterRound = isSameState && (this.#hasLeftState || !wasInput);
    const moment = `${state} ${[...receiver.record.received].join()} ${this.#hasLeftState} ${this.#isRepeat}`;
    const count = deliveries.get(moment) ?? 0;
    const isDelivered = random() < (isLaterRound ? CHANCES.laterRound : CHANCES.other) / Math.sqrt(1 + count);
    deliveries.set(moment, count + Number(isDelivered));
    if (isLaterRound) laterRounds.add(moment);
    return isDelivered ? "deliver" : "hold";
  }

  #takesRepeat(): boolean {
    const { sort } = this.#site;
    sort.laterRounds.add(REPEAT);
    sort.repeatCount++;
    return sort.repeatCount % 2 === 1;
  }

  /** ROU3 */
  #hasNewRepeat({ call }: Travelling): boolean {
    const behind = call.queued().slice(call.events.length);
    const isNew = !this.#hasHadBehind;
    this.#hasHadBehind ||= behind.length > 0;
    return isNew && behind.some(({ type }) => type === call.events[0]?.type);
  }
}

function travellingAt({ races }: MachineRun, { arrivalId }: Site): Travelling | undefined {
  return races.travelling.find(({ from, call }) => arrivalIdOf(from.path, call.to) === arrivalId);
}

function stateOf(machine: TestedMachine | undefined): string {
  return JSON.stringify(machine?.view?.value ?? null);
}

/** A guard that throws is worth the arrival too. */
export function wouldTake(snapshot: AnyMachineSnapshot | null | undefined, event: AnyEventObject): boolean {
  try {
    return snapshot?.can(event) === true;
  } catch {
    return true;
  }
}
