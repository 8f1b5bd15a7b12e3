/**
 * Tries each step in each exact state that a run with races can reach with `DEVIATIONS_MAX` deviations, which
 * `race-steps.ts` defines.
 *
 * Most trees have more such states than a test has time for, so the order matters. Each step has four _features_: what
 * it does together with its machine's state, that machine's context, the states of all machines, and the calls between
 * them. The step whose features have been tried least comes first, and each deviation on its path counts against it.
 * No run can be copied, because the user's actions have state of their own. So each begins at the start.
 */
import { canonical } from "../../actors/canonical.js";
import { seededRandom } from "../../world/prng.js";
import { type Explorer, RUN_COST } from "../explorer.js";
import type { Path } from "../learned-graph.js";
import type { MachineRun } from "../runs/machine-run.js";
import { BEGIN_RACES, DEVIATIONS_MAX, jsonOf } from "./race-steps.js";
import type { Member } from "../runs/run-machines.js";
import { innerStateOf, nameOfTimer } from "../runs/run-position.js";
import { stepWithId } from "../runs/run-step.js";

/** A run takes at most so many steps after its goal. */
const FURTHER_STEPS_MAX = 25;
/** A run ends after so many steps in a row without a new feature. */
const STALE_STEPS_MAX = 12;
/** What each deviation on its path leaves of a step's promise. */
const DEVIATION_FACTOR = 0.4;
/** What each step on its path adds to its rank, because a run must take that step again. */
const RANK_PER_STEP = 0.15;
/** A run takes up to so many known steps towards an untried one. */
const DETOUR_MAX = 3;

interface Feature {
  tries: number;
}

/** An exact state of the machines and of the calls between them. */
interface State {
  /** The fewest deviations that lead here, and their path. */
  deviations: number;
  path: Path;
  /** The steps of the run that has found it. `path` is put together from several runs, and may lead elsewhere. */
  readonly firstPath: Path;
  needsFirstPath: boolean;
  readonly choices: readonly Choice[];
}

/** A step in one state. */
interface Choice {
  readonly from: State;
  readonly id: string;
  /** 1 for a deviation, and otherwise 0. */
  readonly cost: number;
  readonly features: readonly Feature[];
  isTried: boolean;
  to?: State;
}

export class RaceSearch {
  /** The steps so far, and `RUN_COST` for each run. */
  cost = 0;
  readonly #explorer: Explorer;
  readonly #random: () => number;
  readonly #states = new Map<string, State>();
  readonly #features = new Map<string, Feature>();
  /** The untried choices by their rank when it was last computed. A rank only grows. */
  readonly #ranks: (Choice[] | undefined)[] = [];
  readonly #texts = new WeakMap<object, string>();
  /** Whether a path has not led where it did before, as with a context that holds the date. */
  #hasStrayed = false;

  constructor(explorer: Explorer, seed: number) {
    this.#explorer = explorer;
    this.#random = seededRandom(seed);
  }

  /** Whether it has tried everything. */
  get isComplete(): boolean {
    return !this.#hasStrayed && !this.#ranks.some((choices) => choices?.some(isOpen));
  }

  /** Goes on until its `cost` has reached this. @throws NodeTestError */
  async run(costMax: number): Promise<void> {
    if (this.#states.size === 0) await this.#walk(undefined, costMax);
    while (this.cost < costMax) {
      const goal = this.#takeBest();
      if (goal === undefined) return;
      await this.#walk(goal, costMax);
    }
  }

  /** Follows the path to the goal, takes it, and goes on while it finds something new. */
  async #walk(goal: Choice | undefined, costMax: number): Promise<void> {
    const path = goal === undefined ? [BEGIN_RACES] : surestPathOf(goal.from);
    let last: Choice | undefined;
    let staleCount = 0;
    this.cost += RUN_COST;
    await this.#explorer.roam((run) => {
      this.cost++;
      const count = run.taken.length;
      if (count < path.length) return stepWithId(run, path[count]);
      const state = this.#locate(run, last, goal?.from.deviations ?? 0);
      const isAtGoal = count === path.length && goal?.from === state;
      const isSpent = staleCount > STALE_STEPS_MAX || count > path.length + FURTHER_STEPS_MAX || this.cost > costMax;
      if (isSpent && !isAtGoal) return undefined;
      last = isAtGoal ? goal : (this.#bestAt(state) ?? detourFrom(state));
      const step = stepWithId(run, last?.id);
      if (last === undefined || step === undefined) return undefined;
      staleCount = last.features.some(({ tries }) => tries === 0) ? 0 : staleCount + 1;
      if (!last.isTried) for (const feature of last.features) feature.tries++;
      last.isTried = true;
      return step;
    });
    if (goal !== undefined && !goal.isTried) this.#noteMissed(goal);
  }

  #noteMissed(goal: Choice): void {
    if (goal.from.needsFirstPath) {
      goal.isTried = true;
      this.#hasStrayed = true;
    }
    goal.from.needsFirstPath = true;
    this.#offer(goal);
  }

  /** Returns the run's state, and notes that `last` has led there. */
  #locate(run: MachineRun, last: Choice | undefined, deviationsOfGoal: number): State {
    const deviations = last === undefined ? deviationsOfGoal : last.from.deviations + last.cost;
    const path = last === undefined ? [...run.taken] : [...last.from.path, last.id];
    const key = this.#keyOf(run);
    const known = this.#states.get(key);
    const state = known ?? this.#newState(run, { deviations, path });
    if (known === undefined) this.#states.set(key, state);
    if (last !== undefined) last.to = state;
    if (known === undefined) for (const choice of state.choices) this.#offer(choice);
    else this.#improve(known, { deviations, path });
    return state;
  }

  /** A way with fewer deviations allows further ones in all states behind it. */
  #improve(state: State, way: Pick<State, "deviations" | "path">): void {
    const isCheaper = way.deviations < state.deviations;
    if (way.deviations === state.deviations && way.path.length < state.path.length) state.path = way.path;
    if (!isCheaper) return;
    Object.assign(state, way);
    for (const choice of state.choices) {
      const { to, id, cost } = choice;
      if (to === undefined) this.#offer(choice);
      else this.#improve(to, { deviations: way.deviations + cost, path: [...way.path, id] });
    }
  }

  #newState(run: MachineRun, way: Pick<State, "deviations" | "path">): State {
    const { machines, races } = run;
    const calls = races.travelling.map(({ call, types, isLate }) => `${call.to} ${types} ${isLate}`).toSorted();
    const timers = machines.timers.map((timer) => nameOfTimer(timer) + (timer.held.isImminent ?? ""));
    const values = machines.running.map(({ path, machine }) => [path, machine.view?.value]);
    const place = JSON.stringify([values, timers]);
    const traffic = calls.join();
    const choices: Choice[] = [];
    const state = { ...way, firstPath: [...run.taken], needsFirstPath: false, choices };
    for (const { id, sort = id, path = machines.own.path, isDeviation } of run.steps) {
      const member = machines.at(path);
      const names = [
        `${sort} ${races.crashCount} ${JSON.stringify(member?.machine.view?.value)} ${isDeviation}`,
        `${id} ${member === undefined ? "" : machines.asks.withoutIds(this.#textOf(member))}`,
        `${sort} ${place}`,
        `${sort} ${place} ${traffic}`,
      ];
      const features = names.map((name) => this.#featureNamed(name));
      choices.push({ from: state, id, cost: isDeviation === true ? 1 : 0, features, isTried: false });
    }
    return state;
  }

  #featureNamed(name: string): Feature {
    const feature = this.#features.get(name) ?? { tries: 0 };
    this.#features.set(name, feature);
    return feature;
  }

  /** The number of crashes is a part of it, because they may have left traces outside the machines. */
  #keyOf({ machines, races, steps, isOver, documentIndex }: MachineRun): string {
    if (isOver) return "over";
    const calls = races.travelling.map(
      ({ call, from, isLate }) => `${isLate} ${from.path} ${call.to} ${jsonOf(call.queued())}`,
    );
    const timers = machines.timers.map((timer) => `${nameOfTimer(timer)} ${timer.held.age} ${timer.held.isImminent}`);
    const contents = machines.running.map((member) => this.#textOf(member));
    const traffic = calls.map((call) => machines.asks.withoutIds(call)).toSorted();
    const key = [contents, traffic, timers, steps.map(({ id }) => id), races.crashCount, documentIndex].join("\n");
    return machines.asks.withoutIds(key);
  }

  #textOf({ path, machine: { snapshot } }: Member): string {
    if (snapshot === undefined) return path;
    const own = this.#texts.get(snapshot) ?? path + JSON.stringify(snapshot.value) + canonical(snapshot.context);
    this.#texts.set(snapshot, own);
    return own + JSON.stringify(innerStateOf(snapshot));
  }

  #offer(choice: Choice): void {
    if (isOpen(choice)) (this.#ranks[rankOf(choice)] ??= []).push(choice);
  }

  /** Removes and returns a random one of the choices with the lowest rank. */
  #takeBest(): Choice | undefined {
    for (let rank = 0; rank < this.#ranks.length; rank++) {
      const choices = this.#ranks[rank] ?? [];
      while (choices.length > 0) {
        const index = Math.floor(this.#random() * choices.length);
        const choice = choices[index] as Choice;
        choices[index] = choices.at(-1) as Choice;
        choices.pop();
        if (isOpen(choice) && rankOf(choice) <= rank) return choice;
        this.#offer(choice);
      }
    }
    return undefined;
  }

  #bestAt({ choices }: State): Choice | undefined {
    const ranked = choices.filter(isOpen).map((choice) => ({ choice, rank: rankOf(choice) + this.#random() }));
    return ranked.toSorted((one, other) => one.rank - other.rank)[0]?.choice;
  }
}

function surestPathOf({ path, firstPath, needsFirstPath }: State): Path {
  return needsFirstPath ? firstPath : path;
}

function isOpen({ isTried, from, cost }: Choice): boolean {
  return !isTried && from.deviations + cost <= DEVIATIONS_MAX;
}

/** 0 for a step without a deviation whose features are all new. */
function rankOf({ features, from, cost }: Choice): number {
  const [state = 0, context = 0, place = 0, traffic = 0] = features.map(({ tries }) => 1 / (1 + tries));
  // A detail counts less the more often its coarser feature has been tried. Otherwise a counter would take all steps.
  const novelty = (state + context * Math.sqrt(state) + place + traffic * Math.sqrt(place)) / features.length;
  return Math.round(
    -4 * Math.log2(novelty * DEVIATION_FACTOR ** (from.deviations + cost)) + from.path.length * RANK_PER_STEP,
  );
}

/** The first of the fewest known steps that lead to an untried one. */
function detourFrom(state: State): Choice | undefined {
  const exitsOf = ({ choices }: State): readonly Choice[] =>
    choices.filter(({ to, from, cost }) => to !== undefined && to !== from && from.deviations + cost <= DEVIATIONS_MAX);
  let ways = exitsOf(state).map((first) => ({ first, end: first.to as State }));
  for (let length = 1; length <= DETOUR_MAX; length++) {
    const way = ways.find(({ end }) => end.choices.some(isOpen));
    if (way !== undefined) return way.first;
    ways = ways.flatMap(({ first, end }) => exitsOf(end).map(({ to }) => ({ first, end: to as State })));
  }
  return undefined;
}
