/**
 * One breadth-first search of the model, which gathers _suspects_: the paths on which a step or `check` throws.
 *
 * BFS1. A path has at most `DEVIATIONS_MAX` deviations, as on real nodes.
 * BFS2. No sample is sent while `BACKLOG_MAX` calls wait, or samples would use up all steps.
 * BFS3. Each state comes with a copy of the outside state, which is restored before each move from it.
 */
import { InvalidOptionError } from "../../../base/errors.js";
import { textOf } from "../../../base/mishaps.js";
import { nextTurn } from "../../world/unfaked-clock.js";
import type { Path } from "../learned-graph.js";
import type { MachineRun } from "../machine-run.js";
import type { MachineTestSettings, SentEvent } from "../options.js";
import { DEVIATIONS_MAX } from "../race-steps.js";
import type { ModelReport } from "../../../base/node-test-report.js";
import { Model } from "./model.js";
import type { Move } from "./moves.js";
import { StateKeys } from "./state-keys.js";
import { ModelGap, type ModelState } from "./state.js";
import { restoreOutside, type SavedOutside, saveOutside } from "./value-text.js";

/** The model's steps for each of `maxSteps`. */
const STEPS_FACTOR = 100;
const BACKLOG_MAX = 3;
/** How many suspects with one message are kept. */
const ALIKE_MAX = 10;
/** After so many steps, the test runner gets a turn of the event loop. */
const STEPS_PER_TURN = 1_000;

/** The last step of a path. */
interface Trail {
  readonly before: Trail | null;
  readonly id: () => string;
  readonly sent: readonly SentEvent[];
}

interface Visit {
  readonly state: ModelState;
  readonly outside: SavedOutside;
  readonly deviations: number;
  readonly trail: Trail | null;
}

export class BreadthFirstSearch {
  /** The loose ids of each suspect's steps after the start. */
  readonly suspects: Path[] = [];
  readonly #run: MachineRun;
  readonly #settings: MachineTestSettings;
  readonly #model: Model;
  readonly #outside: object;
  readonly #keys = new StateKeys();
  /** The fewest deviations with which each state was reached. */
  readonly #seen = new Map<string, number>();
  readonly #gaps = new Set<string>();
  readonly #countsOfMessages = new Map<string, number>();
  #steps = 0;
  #depth = 0;
  #hasSeenAll = false;

  /** The run has not started. Its `create` has reset the outside state. @throws InvalidOptionError */
  constructor(run: MachineRun, settings: MachineTestSettings) {
    const outside = settings.outside?.();
    if (typeof outside !== "object" || outside === null)
      throw new InvalidOptionError("outside", outside, "an object, or a function that returns one");
    this.#outside = outside;
    this.#run = run;
    this.#settings = settings;
    this.#model = new Model(run, settings);
    if (settings.documents.length > 0) this.#gaps.add("the model sends no documents");
  }

  get report(): ModelReport {
    const gaps = [...this.#gaps];
    const unrepeated = this.suspects.length;
    const isComplete = this.#hasSeenAll && gaps.length + unrepeated === 0;
    return { steps: this.#steps, states: this.#seen.size, depth: this.#depth, isComplete, unrepeated, gaps };
  }

  async run(suspectsMax: number): Promise<void> {
    const { clock } = this.#run.tree;
    // The user's code may hold this clock.
    clock.wallNow = () => this.#model.nowMs;
    try {
      await this.#search(suspectsMax);
    } finally {
      Reflect.deleteProperty(clock, "wallNow");
    }
  }

  async #search(suspectsMax: number): Promise<void> {
    const stepsMax = STEPS_FACTOR * (this.#settings.maxSteps ?? 0);
    let level: Visit[] = [
      { state: this.#model.origin, outside: saveOutside(this.#outside), deviations: 0, trail: null },
    ];
    for (; level.length > 0; this.#depth++) {
      const next: Visit[] = [];
      for (const from of level) {
        for (const move of this.#movesFrom(from)) {
          if (this.#steps >= stepsMax || this.suspects.length >= suspectsMax) return;
          this.#steps++;
          const visit = await this.#try(from, move);
          if (visit !== null) next.push(visit);
          if (this.#steps % STEPS_PER_TURN === 0) await nextTurn();
        }
      }
      level = next;
    }
    this.#hasSeenAll = true;
  }

  #movesFrom({ state, deviations }: Visit): readonly Move[] {
    const backlog = state.calls.reduce((count, { behind }) => count + 1 + behind.length, 0);
    return this.#model.movesFrom(state).filter((move) => {
      if (move.isSample === true && backlog >= BACKLOG_MAX) return false; // BFS2
      return deviations + deviationsOf(move) <= DEVIATIONS_MAX; // BFS1
    });
  }

  /** Returns null if the move fails, or leads to a known state. */
  async #try(from: Visit, move: Move): Promise<Visit | null> {
    const model = this.#model;
    try {
      restoreOutside(from.outside); // BFS3
      const stepped = model.take(from.state, move, from.outside);
      const trail = { before: from.trail, id: move.id, sent: stepped.sent };
      const sentSoFar = (): readonly SentEvent[] => stepsOf(trail).flatMap(({ sent }) => sent);
      const checking = this.#settings.check(model.node, model.situationOf(from.state, move, stepped, sentSoFar));
      if (checking instanceof Promise) await this.#run.tree.finish(checking);
      const saved = saveOutside(this.#outside);
      const outside = saved.text === from.outside.text ? from.outside : saved;
      return this.#ifNew({ state: stepped.state, outside, deviations: from.deviations + deviationsOf(move), trail });
    } catch (error) {
      if (error instanceof ModelGap) this.#gaps.add(error.message);
      else this.#suspect(error, { before: from.trail, id: move.id, sent: [] });
      return null;
    }
  }

  #ifNew(visit: Visit): Visit | null {
    const key = this.#keys.keyOf(visit.state, visit.outside.text);
    if ((this.#seen.get(key) ?? Infinity) <= visit.deviations) return null;
    this.#seen.set(key, visit.deviations);
    return visit;
  }

  #suspect(error: unknown, last: Trail): void {
    const [message = ""] = textOf(error).split("\n", 1);
    const count = this.#countsOfMessages.get(message) ?? 0;
    this.#countsOfMessages.set(message, count + 1);
    const [_start, ...steps] = stepsOf(last);
    if (count < ALIKE_MAX) this.suspects.push(steps.map(({ id }) => id()));
  }
}

function deviationsOf({ isDeviation, overtaken }: Move): number {
  return isDeviation === true || overtaken.length > 0 ? 1 : 0;
}

function stepsOf(last: Trail): readonly Trail[] {
  const trails: Trail[] = [];
  for (let trail: Trail | null = last; trail !== null; trail = trail.before) trails.unshift(trail);
  return trails;
}
