/**
 * Steers the explorer through exact states, of which there may be endlessly many, until its steps are used up.
 *
 * It prefers the step that its situation has seen least, so that a growing context cannot use up all steps. It also probes
 * the _suspects_: the positions from which no run has left some state yet. That either finds the way out or proves a dead end.
 */
import { seededRandom } from "../world/prng.js";
import type { Explorer, Walk } from "./explorer.js";
import { successorsOf, type Vertex } from "./learned-graph.js";
import type { MachineRun } from "./runs/machine-run.js";
import type { RestingState } from "./resting-states.js";
import { type RunStep, WAIT } from "./runs/run-step.js";
import { stuckStatesOf } from "./stuck-states.js";

/** A step is _stale_ if another context has tried it in its situation. A run takes so many of those in a row. */
const STALE_STEPS_MAX = 40;
/** The same while some situation has a step that no context has tried. */
const EARLY_STALE_STEPS_MAX = 6;
/** A run waits for a distant timer if that takes at most this share of the steps that are left. */
const WAITING_SHARE = 0.75;

/** The order in which a run chooses its steps, highest first. A stale step ranks between 0 and 1. */
const RANKS = { distantTimer: 5, machine: 3, setback: 2, stop: 1 } as const;

export interface ExactSearchGoal {
  /** The search ends when the explorer's `cost` has reached this. */
  readonly costMax: number;
  /** Whether a state that seems stuck is probed before anything else. */
  readonly probes?: (state: RestingState) => boolean;
  /** Ends the search early. */
  readonly isMet?: () => boolean;
}

export class ExactSearch {
  readonly #explorer: Explorer;
  readonly #random: () => number;

  constructor(explorer: Explorer, seed: number) {
    this.#explorer = explorer;
    this.#random = seededRandom(seed);
  }

  /** @throws NodeTestError */
  async run({ costMax, probes, isMet }: ExactSearchGoal): Promise<void> {
    const explorer = this.#explorer;
    const graph = explorer.exact;
    if (graph.size === 0) await explorer.walk({ graph, path: [], costMax, choose: this.#newChooser(costMax, 0) });
    while (explorer.cost < costMax) {
      if (isMet?.() === true) return;
      const vertex = (probes && this.#nearestToSuspects(probes)) ?? this.#leastTried();
      if (vertex === undefined) return;
      const untried = graph.untriedOf(vertex);
      const choose = this.#newChooser(costMax, this.#leastTriesAt(vertex));
      await explorer.walk({ graph, path: vertex.path, costMax, choose });
      const isLost = untried.every((id) => graph.isUntried(vertex, id));
      if (isLost && explorer.cost < costMax) graph.giveUp(vertex);
    }
  }

  /** The nearest vertex with an untried step of a machine, among the suspects and what their steps lead to. */
  #nearestToSuspects(probes: (state: RestingState) => boolean): Vertex | undefined {
    const graph = this.#explorer.exact;
    const stuck = stuckStatesOf(graph.vertices, { nextOf: successorsOf, isOpen: () => false });
    const suspects = [...stuck].filter(([, states]) => states.some(probes)).map(([vertex]) => vertex);
    // A vertex at which a run has merely ended is the least suspect.
    const reached = new Set(suspects.toSorted((one, other) => other.targets.size - one.targets.size));
    for (const vertex of reached) {
      if (graph.hasUntriedMachineStep(vertex)) return vertex;
      for (const next of vertex.successors) reached.add(next);
    }
    return undefined;
  }

  #leastTriesAt(vertex: Vertex): number {
    const explorer = this.#explorer;
    return Math.min(...explorer.exact.untriedOf(vertex).map((id) => explorer.triesOf(vertex.position.situation, id)));
  }

  /** Of equals, the one with the shortest path. Undefined if every step has been tried. */
  #leastTried(): Vertex | undefined {
    let best: { readonly vertex: Vertex; readonly tries: number } | undefined;
    for (const vertex of this.#explorer.exact.vertices) {
      const tries = this.#leastTriesAt(vertex);
      const isNearer = tries === best?.tries && vertex.path.length < best.vertex.path.length;
      if (tries < (best?.tries ?? Infinity) || isNearer) best = { vertex, tries };
    }
    return best?.vertex;
  }

  /** Each run has its own favourites among the stale steps, so some runs repeat one loop many times. */
  #newChooser(costMax: number, leastTries: number): Walk["choose"] {
    const weights = new Map<string, number>();
    const staleMax = leastTries === 0 ? EARLY_STALE_STEPS_MAX : STALE_STEPS_MAX;
    let staleCount = 0;
    const staleRankOf = ({ id }: RunStep): number => {
      const weight = weights.get(id) ?? this.#random() ** 4;
      weights.set(id, weight);
      return weight * this.#random();
    };
    return (untried, run) => {
      const ranked = untried.map((step) => ({ step, rank: this.#rankOf(step, run, costMax) ?? staleRankOf(step) }));
      const best = ranked.reduce((one, other) => (other.rank > one.rank ? other : one));
      staleCount = best.rank >= RANKS.stop ? 0 : staleCount + 1;
      return staleCount > staleMax ? undefined : best.step;
    };
  }

  /** Null for a stale step. */
  #rankOf({ id, kind }: RunStep, { position }: MachineRun, costMax: number): number | null {
    const explorer = this.#explorer;
    if (explorer.triesOf(position.situation, id) === 0 || kind === "recovery") {
      if (kind === "setback") return id === "stop" ? RANKS.stop : RANKS.setback;
      return RANKS.machine + this.#random();
    }
    const waitsMax = WAITING_SHARE * (costMax - explorer.cost);
    const awaitsTimer = position.ageing.some(
      ({ name, waitsLeft }) => waitsLeft <= waitsMax && !explorer.coverage.firedTimers.has(name),
    );
    return id === WAIT && awaitsTimer ? RANKS.distantTimer : null;
  }
}
