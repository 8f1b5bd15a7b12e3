/**
 * Takes the moves of the model's searches, calls `check`, and gathers _suspects_: the paths on which either throws.
 *
 * A _visit_ is a state with its path, and with a copy of the outside state, which is restored before each move from it.
 *
 * A state may grow with each step, as a log does, and each step copies it. So paths have a greatest length, and a step with
 * a large state counts as several. Otherwise time and memory would grow with the square of the steps.
 */
import { InvalidOptionError } from "../../../base/errors.js";
import { textOf } from "../../../base/mishaps.js";
import { nextTurn } from "../../world/unfaked-clock.js";
import type { Path } from "../learned-graph.js";
import type { MachineRun } from "../runs/machine-run.js";
import type { MachineTestSettings, SentEvent } from "../options.js";
import { Model } from "./model.js";
import type { Move } from "./moves.js";
import type { RealStart } from "./real-start.js";
import { StateKeys } from "./state-keys.js";
import { ModelGap, type ModelState } from "./state.js";
import { restoreOutside, type SavedOutside, saveOutside } from "./value-text.js";

/** No sample is sent while so many calls wait, or samples would use up all steps. */
const BACKLOG_MAX = 3;
/** How many suspects with one message are kept. */
const ALIKE_MAX = 10;
/** After so many steps, the test runner gets a turn of the event loop. */
const STEPS_PER_TURN = 1_000;
const PATH_LENGTH_MAX = 1_000;
/** A step counts once more for each so many characters in the texts of the states that it makes. */
const CHARACTERS_PER_STEP = 2_000;

/** The last step of a path. */
interface Trail {
  readonly before: Trail | null;
  readonly id: () => string;
  readonly sent: readonly SentEvent[];
}

export interface Visit {
  readonly state: ModelState;
  readonly outside: SavedOutside;
  readonly trail: Trail | null;
  /** The length of its path. */
  readonly depth: number;
}

export interface SearchOptions {
  readonly start: RealStart;
  readonly suspectsMax: number;
}

export class Visits {
  readonly origin: Visit;
  /** The loose ids of each suspect's steps after the start. */
  readonly suspects: Path[] = [];
  /** The same for the first path to each misspelt event, which only real nodes report. */
  readonly slips: Path[] = [];
  readonly gaps = new Set<string>();
  stepCount = 0;
  /** Whether a path was too long to go on. */
  hasCutPath = false;
  /** The steps so far, of which those with a large state count as several. */
  #cost = 0;
  readonly #run: MachineRun;
  readonly #settings: MachineTestSettings;
  readonly #suspectsMax: number;
  readonly #model: Model;
  readonly #outside: object;
  readonly #keys = new StateKeys();
  readonly #countsOfMessages = new Map<string, number>();

  /** The run has not started. Its `create` has reset the outside state. @throws InvalidOptionError */
  constructor(run: MachineRun, settings: MachineTestSettings, { start, suspectsMax }: SearchOptions) {
    const outside = settings.outside?.();
    if (typeof outside !== "object" || outside === null)
      throw new InvalidOptionError("outside", outside, "an object, or a function that returns one");
    this.#outside = outside;
    this.#run = run;
    this.#settings = settings;
    this.#suspectsMax = suspectsMax;
    this.#model = new Model(run, settings, start);
    this.origin = { state: this.#model.origin, outside: saveOutside(outside), trail: null, depth: 0 };
    if (settings.documents.length > 0) this.gaps.add("the model sends no documents");
  }

  /** The user's code may hold the run's clock, which shows the model's date during the search. */
  async withModelDate<Result>(search: () => Promise<Result>): Promise<Result> {
    const { clock } = this.#run.tree;
    clock.wallNow = () => this.#model.nowMs;
    try {
      return await search();
    } finally {
      Reflect.deleteProperty(clock, "wallNow");
    }
  }

  mustEnd(stepsMax: number): boolean {
    return this.#cost >= stepsMax || this.suspects.length >= this.#suspectsMax;
  }

  /** Call it once for each new visit. */
  keyOf({ state, outside }: Visit): string {
    const { key, textLength } = this.#keys.keyOf(state, outside.text);
    this.#cost += Math.floor(textLength / CHARACTERS_PER_STEP);
    return key;
  }

  movesFrom({ state, depth }: Visit): readonly Move[] {
    if (depth >= PATH_LENGTH_MAX) {
      this.hasCutPath = true;
      return [];
    }
    const backlog = state.calls.reduce((count, { behind }) => count + 1 + behind.length, 0);
    return this.#model.movesFrom(state).filter(({ isSample }) => isSample !== true || backlog < BACKLOG_MAX);
  }

  /** Returns null if the move fails, or meets a gap. */
  async take(from: Visit, move: Move): Promise<Visit | null> {
    const model = this.#model;
    this.stepCount++;
    this.#cost++;
    if (this.stepCount % STEPS_PER_TURN === 0) await nextTurn();
    try {
      restoreOutside(from.outside);
      const stepped = model.take(from.state, move, from.outside);
      const trail = { before: from.trail, id: move.id, sent: stepped.sent };
      if (stepped.hasNewSlip) this.slips.push(pathOf(trail));
      const sentSoFar = (): readonly SentEvent[] => stepsOf(trail).flatMap(({ sent }) => sent);
      const checking = this.#settings.check(model.node, model.situationOf(from.state, move, stepped, sentSoFar));
      if (checking instanceof Promise) await this.#run.tree.finish(checking);
      const saved = saveOutside(this.#outside);
      const outside = saved.text === from.outside.text ? from.outside : saved;
      return { state: stepped.state, outside, trail, depth: from.depth + 1 };
    } catch (error) {
      if (error instanceof ModelGap) this.gaps.add(error.message);
      else this.#suspect(error, { before: from.trail, id: move.id, sent: [] });
      return null;
    }
  }

  #suspect(error: unknown, last: Trail): void {
    const [message = ""] = textOf(error).split("\n", 1);
    const count = this.#countsOfMessages.get(message) ?? 0;
    this.#countsOfMessages.set(message, count + 1);
    if (count < ALIKE_MAX) this.suspects.push(pathOf(last));
  }
}

function pathOf(last: Trail): Path {
  const [_start, ...steps] = stepsOf(last);
  return steps.map(({ id }) => id());
}

function stepsOf(last: Trail): readonly Trail[] {
  const trails: Trail[] = [];
  for (let trail: Trail | null = last; trail !== null; trail = trail.before) trails.push(trail);
  return trails.toReversed();
}
