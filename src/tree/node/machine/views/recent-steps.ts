/**
 * The latest steps of a node's machine. A node may have thousands of such children, so a kept step is small: it shares
 * its state with the step before it, and has the event's data only if operators may see that.
 */
import type { AnyEventObject, StateValue } from "xstate";
import type { PlainStep } from "../../../statechart/plain-actor.js";
import { sharedMarks, type StepMarks } from "../../../statechart/step-marks.js";
import { listedEventOf } from "../../../statechart/crash-cause.js";
import type { MachineView } from "../../../statechart/view.js";

export interface Step extends PlainStep {
  readonly number: number;
  readonly atMs: number;
}

/**
 * What is kept of a step. Its time counts from the first step, because a small number takes no memory of its own. A string
 * in place of the event is its type. The state is the view without the context.
 */
type Cells = [afterMs: number, event: AnyEventObject | string, state: MachineView, context: unknown, marks: StepMarks];
const CELLS: Cells["length"] = 5;

export class RecentSteps {
  readonly #countMax: number;
  readonly #keepsEvents: boolean;
  /** The cells of all steps, in which a new step overwrites the oldest. */
  readonly #ring: unknown[] = [];
  #firstAtMs = 0;
  #state: MachineView | null = null;
  /** Undefined before the machine has started. */
  latest: Step | undefined;
  /** Whether the latest step has changed more than the context. */
  hasNewState = false;

  constructor(countMax: number, keepsEvents: boolean) {
    this.#countMax = countMax;
    this.#keepsEvents = keepsEvents;
  }

  /** The step that the next one pushes out. */
  get leaving(): Step | undefined {
    return this.#count < this.#countMax ? undefined : this.#step(this.#count + 1 - this.#countMax);
  }

  add(step: PlainStep, atMs: number): Step {
    const { view, thrown } = step;
    const event = listedEventOf(step);
    const marks = sharedMarks(step, this.#marksOf(this.#count));
    const number = this.#count + 1;
    if (number === 1) this.#firstAtMs = atMs;
    const stateBefore = this.#state;
    if (this.#state === null || !isSameState(this.#state, view)) this.#state = { ...view, context: undefined };
    this.hasNewState = this.#state !== stateBefore;
    const afterMs = Math.round(atMs - this.#firstAtMs);
    const keepsEvent = this.#keepsEvents || typeof event.type !== "string";
    const cells: Cells = [afterMs, keepsEvent ? event : event.type, this.#state, view.context, marks];
    let at = this.#placeOf(number);
    for (const cell of cells) this.#ring[at++] = cell;
    const { isChange, isIgnored, sender } = marks;
    this.latest = { event, view, isChange, isIgnored, sender, thrown, number, atMs };
    return this.latest;
  }

  /** The steps with a higher number, oldest first. */
  after(number: number): Step[] {
    const skipped = Math.max(0, Math.floor(number), this.#count - this.#countMax);
    return Array.from({ length: this.#count - skipped }, (_, index) => this.#step(skipped + index + 1));
  }

  get #count(): number {
    return this.latest?.number ?? 0;
  }

  #placeOf(number: number): number {
    return ((number - 1) % this.#countMax) * CELLS;
  }

  #marksOf(number: number): StepMarks | undefined {
    return number === 0 ? undefined : (this.#ring[this.#placeOf(number) + CELLS - 1] as StepMarks);
  }

  #step(number: number): Step {
    const at = this.#placeOf(number);
    const [afterMs, event, state, context, { isChange, isIgnored, sender }] = this.#ring.slice(at, at + CELLS) as Cells;
    const atMs = this.#firstAtMs + afterMs;
    const view = { ...state, context };
    return {
      event: typeof event === "string" ? { type: event } : event,
      view,
      isChange,
      isIgnored,
      sender,
      number,
      atMs,
    };
  }
}

/** The tags follow from the value. */
function isSameState(one: MachineView, other: MachineView): boolean {
  return one.status === "active" && other.status === "active" && isSameValue(one.value, other.value);
}

function isSameValue(one: StateValue | undefined, other: StateValue | undefined): boolean {
  if (typeof one !== "object" || typeof other !== "object") return one === other;
  const keys = Object.keys(one);
  return keys.length === Object.keys(other).length && keys.every((key) => isSameValue(one[key], other[key]));
}
