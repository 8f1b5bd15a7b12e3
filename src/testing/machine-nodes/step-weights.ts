/**
 * Says how likely a random run takes each step. With equal chances, it would spend its steps on ignored events, give up
 * most rounds of a protocol half way, and deliver a late call before anything has changed.
 *
 * A _move_ is a step without its data, together with the state of its machine. Contexts are left out, so what one round
 * has shown about a move holds for the next. Call `weigh` before each step, and `learn` after it.
 */
import type { MachineRun } from "./runs/machine-run.js";
import { type RunStep, WAIT } from "./runs/run-step.js";

/** For an input that has never taken a transition. */
const IGNORED_FACTOR = 0.005;
/** For an input that has never changed a state or sent an event. */
const QUIET_FACTOR = 0.15;
/** For a late call, so that it often stays late for a whole round. */
const LATE_FACTOR = 0.1;
/** A move gets credit for the states in which so many later steps are taken. */
const CREDITED_STEPS = 5;
/** Their rarity is a factor, with this limit and exponent. */
const RARITY_MAX = 5;
const RARITY_POWER = 2;

interface Move {
  /** The factor for the greatest effect that it has had. Undefined until it is taken. */
  effect?: number;
  /** How often each machine's state has come soon after it. */
  readonly followers: Map<string, number>;
}

export interface WeightedStep {
  readonly step: RunStep;
  readonly weight: number;
  readonly move: Move;
  /** The state of its machine, and the states of all machines. */
  readonly state: string;
  readonly place: string;
  /** The names under which its tries are counted. */
  readonly features: readonly string[];
}

export class StepWeights {
  readonly #moves = new Map<string, Move>();
  readonly #triesOfFeatures = new Map<string, number>();
  readonly #stepsInStates = new Map<string, number>();
  #stepCount = 0;

  weigh(run: MachineRun, steps: readonly RunStep[]): readonly WeightedStep[] {
    const { machines, races } = run;
    const place = placeOf(run);
    const late = races.travelling.flatMap(({ isLate, types }) => (isLate ? types : [])).join();
    const timely = races.travelling.flatMap(({ isLate, types }) => (isLate ? [] : types)).join();
    return steps.map((step) => {
      const { id, sort = id, path = machines.own.path, isDeviation = false } = step;
      const state = path + JSON.stringify(machines.at(path)?.machine.view?.value);
      const move = this.#moveNamed(`${sort} ${state}`);
      const features = [`${sort} ${state} ${isDeviation && timely}`, `${sort} ${place} ${late} ${isDeviation}`];
      const novelty = features.reduce((sum, name) => sum + 1 / (1 + (this.#triesOfFeatures.get(name) ?? 0)), 0);
      return { step, weight: novelty * this.#factorOf(step, move), move, state, place, features };
    });
  }

  /** Notes what the last of the run's steps has done. */
  learn(run: MachineRun, taken: readonly WeightedStep[]): void {
    const last = taken.at(-1);
    if (last === undefined) return;
    last.move.effect = Math.max(last.move.effect ?? 0, effectOf(run, last));
    this.#stepCount++;
    increment(this.#stepsInStates, last.state);
    for (const name of last.features) increment(this.#triesOfFeatures, name);
    for (const { move } of taken.slice(-1 - CREDITED_STEPS, -1)) increment(move.followers, last.state);
  }

  #factorOf({ id, kind, isLate }: RunStep, move: Move): number {
    if (isLate === true) return LATE_FACTOR;
    if (kind !== "machine") return 1;
    const promise = Math.min(RARITY_MAX, this.#rarityAfter(move)) ** RARITY_POWER;
    return id === WAIT ? promise : promise * (move.effect ?? 1);
  }

  /** Above 1 if the move leads to states in which fewer steps were taken than in the average state. */
  #rarityAfter({ followers }: Move): number {
    if (followers.size === 0) return RARITY_MAX;
    const average = this.#stepCount / this.#stepsInStates.size;
    let sum = 0;
    let total = 0;
    for (const [state, count] of followers) {
      sum += (count * average) / (this.#stepsInStates.get(state) ?? 1);
      total += count;
    }
    return sum / total;
  }

  #moveNamed(name: string): Move {
    const move = this.#moves.get(name) ?? { followers: new Map<string, number>() };
    this.#moves.set(name, move);
    return move;
  }
}

interface Weighted {
  readonly weight: number;
}

/** Returns a random item, each with a chance in proportion to its weight. */
export function drawWeighted<Item extends Weighted>(items: readonly Item[], random: () => number): Item | undefined {
  let rest = random() * totalOf(items);
  for (const item of items) {
    rest -= item.weight;
    if (rest <= 0) return item;
  }
  return items.at(-1);
}

export function totalOf(items: readonly Weighted[]): number {
  return items.reduce((total, { weight }) => total + weight, 0);
}

/** Whether the step that the run has just taken has changed a state or sent an event. */
export function hasProgressed(run: MachineRun, { place }: WeightedStep): boolean {
  return run.machines.active.some(({ machine }) => machine.record.sent.length > 0) || placeOf(run) !== place;
}

function placeOf({ machines }: MachineRun): string {
  return JSON.stringify(machines.running.map(({ machine }) => machine.view?.value));
}

function effectOf(run: MachineRun, step: WeightedStep): number {
  if (hasProgressed(run, step)) return 1;
  return run.machines.active.some(({ machine }) => machine.record.transitions.size > 0) ? QUIET_FACTOR : IGNORED_FACTOR;
}

function increment(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
