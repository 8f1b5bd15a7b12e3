/**
 * Finds an old event that counts in a later round of a protocol. In a tree of several machines a round has dozens of
 * steps, so the other searches seldom keep one call late for that long.
 *
 * A run here goes to a _site_, where some call is the next to arrive, and _holds_ that call while the tree goes on.
 *
 * ROU1. Apart from the held call, the oldest call arrives first. An input comes only when no other call is on its way.
 * ROU2. The call arrives when its receiver has moved on and would take it, most often in the same state as before.
 * ROU3. The runtime never doubles an event, but a sender may repeat one, which then waits behind the held call. The run
 *       may then deliver the call at once, and hold that repeat. It holds no event that has already waited behind a held
 *       call, because the two delays could exceed the runtime's limit (RAC4).
 * ROU4. Each step is one that `race-steps.ts` offers, so the path is possible. A hold counts as one deviation.
 */
import { seededRandom } from "../../world/prng.js";
import { type Explorer, RUN_COST } from "../explorer.js";
import type { MachineRun } from "../runs/machine-run.js";
import { HeldCall } from "./race-held-call.js";
import { type Site, Sites } from "./race-sites.js";
import { arrivalIdOf, BEGIN_RACES, DEVIATIONS_MAX } from "./race-steps.js";
import { type RunStep } from "../runs/run-step.js";
import { drawWeighted, StepWeights, type WeightedStep } from "../step-weights.js";

/** So many runs hold nothing and only look for sites, and then each `SURVEY_EVERY`th one. */
const FIRST_SURVEYS = 2;
const SURVEY_EVERY = 12;
/** Such a run, a hold, and the time after it each end once they have had both so many inputs and so many steps. */
const LENGTHS = {
  survey: { inputs: 12, steps: 0 },
  hold: { inputs: 7, steps: 30 },
  aftermath: { inputs: 2, steps: 14 },
} as const;
/** The most steps after a site, because machines may answer each other for ever. */
const STEPS_MAX = 100;

/** How far one run has come. */
interface Progress {
  readonly site: Site | undefined;
  readonly inputs: WeightedStep[];
  phase: keyof typeof LENGTHS;
  /** In this phase. */
  inputCount: number;
  stepCount: number;
  /** Since the last input. */
  arrivalCount: number;
  held: HeldCall | null;
  wasInput: boolean;
}

export class RaceRounds {
  /** The steps so far, and `RUN_COST` for each run. */
  cost = 0;
  readonly #explorer: Explorer;
  readonly #random: () => number;
  readonly #weights = new StepWeights();
  /** How many arrivals have last followed each move. */
  readonly #arrivalCounts = new Map<WeightedStep["move"], number>();
  readonly #sites: Sites;
  #runCount = 0;

  constructor(explorer: Explorer, seed: number) {
    this.#explorer = explorer;
    this.#random = seededRandom(seed);
    this.#sites = new Sites(this.#random);
  }

  /** Whether more steps would start no further run. */
  get isComplete(): boolean {
    return this.#runCount >= FIRST_SURVEYS && this.#sites.areSpent;
  }

  /** Goes on until its `cost` has reached this. @throws NodeTestError */
  async run(costMax: number): Promise<void> {
    while (this.cost < costMax && !this.isComplete) await this.#walk(costMax);
  }

  #walk(costMax: number): Promise<void> {
    const isSurvey = this.#runCount < FIRST_SURVEYS || this.#runCount % SURVEY_EVERY === 0;
    const site = isSurvey ? undefined : this.#sites.take();
    const path = site?.path ?? [BEGIN_RACES];
    const progress: Progress = {
      site,
      inputs: [],
      phase: "survey",
      inputCount: 0,
      stepCount: 0,
      arrivalCount: 0,
      held: null,
      wasInput: false,
    };
    this.#runCount++;
    this.cost += RUN_COST;
    return this.#explorer.roam((run) => {
      this.cost++;
      const count = run.taken.length;
      if (count < path.length) return run.steps.find(({ id, looseId = id }) => looseId === path[count]);
      if (count > path.length + STEPS_MAX || this.cost > costMax) return undefined;
      if (count > path.length || site === undefined) return this.#next(run, progress);
      progress.phase = "hold";
      progress.held = HeldCall.at(run, site);
      return progress.held === null ? undefined : this.#next(run, progress);
    });
  }

  #next(run: MachineRun, progress: Progress): RunStep | undefined {
    if (progress.wasInput) this.#weights.learn(run, progress.inputs);
    progress.stepCount++;
    const arrival = this.#release(run, progress) ?? this.#arrival(run, progress);
    progress.wasInput = arrival === undefined;
    if (arrival === undefined) return this.#input(run, progress);
    progress.arrivalCount++;
    return arrival;
  }

  /** ROU2, ROU3 */
  #release(run: MachineRun, progress: Progress): RunStep | undefined {
    const { held, site } = progress;
    if (held === null || site === undefined) return undefined;
    const decision = held.decide(this.#random, progress);
    if (decision === "hold") return undefined;
    progress.inputCount = 0;
    progress.stepCount = 0;
    if (decision === "deliver") {
      progress.phase = "aftermath";
      progress.held = null;
    }
    return run.steps.find(({ looseId }) => looseId === site.arrivalId);
  }

  /** ROU1 */
  #arrival(run: MachineRun, { site, held }: Progress): RunStep | undefined {
    const holds = site === undefined ? 0 : site.holds + 1;
    for (const travelling of run.races.travelling) {
      const arrivalId = arrivalIdOf(travelling.from.path, travelling.call.to);
      const step = run.steps.find(({ looseId }) => looseId === arrivalId);
      if (step === undefined || (held !== null && arrivalId === site?.arrivalId)) continue;
      if (holds < DEVIATIONS_MAX && arrivalId !== site?.arrivalId) this.#sites.note(run, travelling, holds); // ROU3
      return step;
    }
    return run.steps.find(({ kind }) => kind === "recovery");
  }

  #input(run: MachineRun, progress: Progress): RunStep | undefined {
    const length = LENGTHS[progress.phase];
    if (progress.inputCount >= length.inputs && progress.stepCount >= length.steps) return undefined;
    const inputs = run.steps.filter(({ kind }) => kind === "machine");
    const last = progress.inputs.at(-1);
    if (last !== undefined) this.#arrivalCounts.set(last.move, progress.arrivalCount);
    const weighted = this.#weights.weigh(run, inputs).map((input) => this.#withLength(input, progress));
    const next = drawWeighted(weighted, this.#random);
    if (next === undefined) return undefined;
    progress.inputs.push(next);
    progress.inputCount++;
    progress.arrivalCount = 0;
    progress.held?.noteInput();
    return next.step;
  }

  /** An input that causes many arrivals often begins a round. A hold needs one, but more would undo what has been prepared. */
  #withLength(input: WeightedStep, { phase, inputCount }: Progress): WeightedStep {
    const factor = Math.sqrt(1 + (this.#arrivalCounts.get(input.move) ?? 0));
    const beginsHold = phase === "hold" && inputCount === 0;
    return { ...input, weight: beginsHold ? input.weight * factor : input.weight / factor };
  }
}
