/**
 * The latest steps of a node's machine. A node may have thousands of such children, so a kept step is small: it shares
 * its state with the step before it, and has the event's data only if operators may see that.
 *
 * Each old context may be a copy of a large table, so a step loses its context at the next step, with two exceptions:
 * - With `revealPayloads`, the latest contexts and events stay within a `PayloadBudget` each.
 * - The _first contexts_ stay for a few seconds while they are small. A watcher of the node's predecessor in another
 *   process gets them when it has found the new node.
 */
import type { AnyEventObject, StateValue } from "xstate";
import { heldBytes } from "../../base/held-bytes.js";
import { PayloadBudget } from "../../statechart/payload-budget.js";
import type { PlainStep } from "../../statechart/plain-actor.js";
import { sharedMarks, type StepMarks } from "../../statechart/steps/step-marks.js";
import { listedEventOf } from "../../statechart/steps/crash-cause.js";
import type { MachineView } from "../../statechart/view.js";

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
const EVENT_CELL = 1;
const CONTEXT_CELL = 3;

/** For how long the first contexts are kept, in milliseconds. */
export const FIRST_CONTEXTS_MS = 5_000;
const FIRST_CONTEXTS_BYTES_MAX = 1_048_576;

/** By step number. */
interface Budgets {
  readonly events: PayloadBudget<number>;
  readonly contexts: PayloadBudget<number>;
}

export class RecentSteps {
  readonly #countMax: number;
  /** Null unless operators may see payloads. */
  readonly #budgets: Budgets | null;
  /** The cells of all steps, in which a new step overwrites the oldest. */
  readonly #ring: unknown[] = [];
  #firstAtMs = 0;
  #state: MachineView | null = null;
  /** Undefined before the machine has started. */
  latest: Step | undefined;
  /** Kept apart from the ring, where ignored events may push it out. */
  lastChange: Step | null = null;
  /** Whether the latest step has changed more than the context. */
  hasNewState = false;
  /** The steps with a lower number have lost their contexts. */
  contextsFrom = 1;
  /** With `revealsPayloads`, the steps with a lower number have lost their events' data. */
  eventsFrom = 1;
  /** What the first contexts hold; null once they are no longer kept. */
  firstContextsBytes: number | null = 0;

  constructor(countMax: number, revealsPayloads: boolean) {
    this.#countMax = countMax;
    this.#budgets = revealsPayloads ? this.#newBudgets() : null;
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
    const keepsEvent = this.#budgets !== null || typeof event.type !== "string";
    const cells: Cells = [afterMs, keepsEvent ? event : event.type, this.#state, view.context, marks];
    let at = this.#placeOf(number);
    for (const cell of cells) this.#ring[at++] = cell;
    const { isChange, isIgnored, sender } = marks;
    const previous = this.latest;
    this.latest = { event, view, isChange, isIgnored, sender, thrown, number, atMs };
    if (isChange) this.lastChange = this.latest;
    if (previous !== undefined) this.#boundPayloads(previous, this.latest);
    return this.latest;
  }

  forgetFirstContexts(): void {
    this.firstContextsBytes = null;
    this.#forgetContextsBefore(this.#count);
  }

  /** The steps with a higher number, oldest first. */
  after(number: number): Step[] {
    const skipped = Math.max(0, Math.floor(number), this.#count - this.#countMax);
    return Array.from({ length: this.#count - skipped }, (_, index) => this.#step(skipped + index + 1));
  }

  #boundPayloads(previous: Step, latest: Step): void {
    if (this.#budgets === null) {
      if (!this.#keepsAsFirstContext(previous, latest)) this.forgetFirstContexts();
      return;
    }
    const { events, contexts } = this.#budgets;
    events.add(previous.number, previous.event);
    contexts.add(previous.number, previous.view.context, latest.view.context);
    events.delete(latest.number - this.#countMax);
    contexts.delete(latest.number - this.#countMax);
  }

  #keepsAsFirstContext(previous: Step, { number, atMs, view }: Step): boolean {
    if (this.firstContextsBytes === null) return false;
    if (number > this.#countMax || atMs - this.#firstAtMs > FIRST_CONTEXTS_MS) return false;
    const bytesMax = FIRST_CONTEXTS_BYTES_MAX - this.firstContextsBytes;
    const bytes = heldBytes(previous.view.context, { beside: view.context, bytesMax });
    if (bytes > bytesMax) return false;
    this.firstContextsBytes += bytes;
    return true;
  }

  #newBudgets(): Budgets {
    return {
      events: new PayloadBudget((number) => this.#forgetEvent(number)),
      contexts: new PayloadBudget((number) => this.#forgetContextsBefore(number + 1)),
    };
  }

  #forgetContextsBefore(end: number): void {
    for (let number = Math.max(this.contextsFrom, this.#oldest); number < end; number++)
      this.#ring[this.#placeOf(number) + CONTEXT_CELL] = undefined;
    this.contextsFrom = end;
  }

  #forgetEvent(number: number): void {
    this.eventsFrom = number + 1;
    if (number >= this.#oldest) this.#ring[this.#placeOf(number) + EVENT_CELL] = this.#step(number).event.type;
  }

  get #oldest(): number {
    return this.#count + 1 - this.#countMax;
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
