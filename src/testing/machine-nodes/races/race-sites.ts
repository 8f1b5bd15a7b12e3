/**
 * Gathers the sites of `race-rounds.ts`, and chooses the next one.
 *
 * Sites are of one _sort_ if their calls have the same types of events and their receivers are in the same state. So ten
 * equal children count as one. A sort gets more runs once a receiver has taken its call a round late.
 */
import type { Path } from "../learned-graph.js";
import type { MachineRun } from "../runs/machine-run.js";
import { arrivalIdOf, type Travelling } from "./race-steps.js";
import { drawWeighted } from "../step-weights.js";

/** A sort keeps so many sites, those with the shortest paths. */
const SITES_MAX = 6;
/** A sort gets so many runs, and further ones for each moment of a later round. */
const RUNS = { first: 3, perMoment: 8, max: 60 } as const;
/** A site behind an earlier hold counts as so many steps longer. */
const HOLD_STEPS = 20;

export interface Site {
  /** The loose ids of the steps to it, and of the call's arrival. */
  readonly path: Path;
  readonly arrivalId: string;
  /** The holds on that path. */
  readonly holds: number;
  readonly sort: Sort;
}

export interface Sort {
  /** Shortest first. */
  sites: readonly Site[];
  runCount: number;
  /** The runs in which the sender has repeated the call. */
  repeatCount: number;
  /** How often its call was delivered at each moment that `HeldCall` has seen. */
  readonly deliveries: Map<string, number>;
  /** Those of the moments that are in a later round, or may lead to one. */
  readonly laterRounds: Set<string>;
}

export class Sites {
  readonly #random: () => number;
  readonly #sorts = new Map<string, Sort>();

  constructor(random: () => number) {
    this.#random = random;
  }

  get areSpent(): boolean {
    return ![...this.#sorts.values()].some(isOpen);
  }

  /** Call it when the call is the next to arrive. */
  note(run: MachineRun, { from, call, types }: Travelling, holds: number): void {
    const name = types + JSON.stringify(run.machines.at(call.to)?.machine.view?.value);
    const sort: Sort = this.#sorts.get(name) ?? {
      sites: [],
      runCount: 0,
      repeatCount: 0,
      deliveries: new Map(),
      laterRounds: new Set(),
    };
    this.#sorts.set(name, sort);
    const site = { path: [...run.looseIds], arrivalId: arrivalIdOf(from.path, call.to), holds, sort };
    const isKnown = sort.sites.some(
      (other) => other.arrivalId === site.arrivalId && lengthOf(other) === lengthOf(site),
    );
    if (isKnown) return;
    sort.sites = [...sort.sites, site].toSorted((one, other) => lengthOf(one) - lengthOf(other)).slice(0, SITES_MAX);
  }

  /** Chooses a site of a sort with few runs so far, and counts the run. Of equals, the latest sort lies deepest in the protocol. */
  take(): Site | undefined {
    const [sort] = [...this.#sorts.values()]
      .filter(isOpen)
      .toReversed()
      .toSorted((one, other) => shareOf(one) - shareOf(other));
    if (sort === undefined) return undefined;
    sort.runCount++;
    const weighted = sort.sites.map((site) => ({ site, weight: 1 / lengthOf(site) ** 2 }));
    return drawWeighted(weighted, this.#random)?.site;
  }
}

/** With the square root, a promising sort does not take all runs before the others have had their first ones. */
function shareOf(sort: Sort): number {
  return sort.runCount / Math.sqrt(runsOf(sort));
}

function isOpen(sort: Sort): boolean {
  return sort.runCount < runsOf(sort);
}

function runsOf({ laterRounds }: Sort): number {
  return Math.min(RUNS.max, RUNS.first + RUNS.perMoment * laterRounds.size);
}

function lengthOf({ path, holds }: Site): number {
  return path.length + HOLD_STEPS * holds;
}
