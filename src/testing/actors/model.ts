/**
 * The model of a durable actor: its machine on plain XState. A state of the model is the steps that led to it. Each
 * transition replays them on a new XState actor, so child machines, delayed events and history states all take part.
 */
import type { AnyEventObject } from "xstate";
import type { ActorKind } from "../../actors/kind/actor-kind.js";
import type { ActorView } from "../../actors/kind/views.js";
import { validateEvent } from "../../actors/shard/checks.js";
import { InvalidOptionError } from "../../errors.js";
import { textOf } from "../../mishaps.js";
import { describeMachine } from "../../statechart/describe.js";
import type { Model } from "../../statechart/model/graph.js";
import { PlainRun } from "../../statechart/model/plain-run.js";
import { activeStates, eventProblem } from "../../statechart/view.js";
import { canonical, copyOf } from "./canonical.js";
import { type ModelState, outcomesOf, type TestSettings } from "./options.js";
import { actOn, describeStep, identityOf, type Step, toTestError } from "./steps.js";

export const ACTOR_ID = "test";
/** How often a step is tried that leads back to its own state. */
const REPEATS = 10;

/** A state, and the path to it. */
export interface Visit {
  readonly previous: Visit | null;
  readonly step: Step;
  readonly key: string;
  /** What the hosted actor must show, as `describeView` writes it. */
  readonly expected: string;
  readonly activeStates: readonly string[];
  readonly failure: PlainRun["failure"];
  readonly nextSteps: readonly Step[];
}

export const OUTSIDE_CONTEXT =
  "look for state outside the context, and for Date.now() or Math.random(); select leaves out fields that may differ";

export function pathTo(last: Visit): readonly Visit[] {
  const path: Visit[] = [];
  for (let visit: Visit | null = last; visit !== null; visit = visit.previous) path.push(visit);
  return path.toReversed();
}

type Compared = Pick<ActorView, "status" | "value" | "context" | "output">;

export function describeView({ select }: TestSettings, { status, value, context, output }: Compared): string {
  return canonical({ status, value, context: select(context), output });
}

export class ActorModel implements Model<Visit, Step> {
  readonly kind: ActorKind;
  readonly initial: Visit;
  readonly #settings: TestSettings;
  #states = 0;

  constructor(settings: TestSettings) {
    this.#settings = settings;
    this.kind = settings.kind();
    this.initial = this.#visit(this.#newRun(), null, { type: "create", input: settings.input });
  }

  keyOf({ key }: Visit): string {
    return key;
  }

  /** @throws InvalidOptionError if there are too many states */
  stepsOf(visit: Visit): readonly Step[] {
    const { maxStates } = this.#settings;
    if (++this.#states <= maxStates) return visit.nextSteps;
    const example = visit.expected.slice(0, 300);
    const problem = `which has over ${maxStates}, such as ${example}; limit them with stopWhen, select or events`;
    throw new InvalidOptionError("maxStates", maxStates, `at least the number of states of ${this.kind.name}`, problem);
  }

  /** @throws ActorTestError if the same steps lead to another state than they did before */
  next(visit: Visit, step: Step): Visit {
    const run = this.#newRun();
    const path = pathTo(visit);
    for (const each of path) take(run, each.step);
    if (this.#keyOf(run) !== visit.key) {
      const states = `first:  ${visit.expected}\nsecond: ${this.#expected(run)}`;
      const reason = `two runs of the same steps on plain XState differ; ${OUTSIDE_CONTEXT}\n${states}`;
      const steps = path.map((each) => describeStep(each.step));
      throw toTestError({ kind: this.kind.name, seed: this.#settings.seed, path: steps, reason });
    }
    take(run, step);
    const next = this.#visit(run, visit, step);
    return next.key === visit.key ? (this.#repeat(run, next) ?? next) : next;
  }

  /** A step that seems to change nothing may count in a variable. Returns where repeating it leads, if anywhere. */
  #repeat(run: PlainRun, first: Visit): Visit | null {
    const description = describeStep(first.step);
    let last = first;
    for (let count = 1; count < REPEATS && last.key === first.key; count++) {
      const step = last.nextSteps.find((each) => describeStep(each) === description);
      if (step === undefined) break;
      take(run, step);
      last = this.#visit(run, last, step);
    }
    return last.key === first.key ? null : last;
  }

  #newRun(): PlainRun {
    const { machine, settings } = this.#settings.kind();
    const input: unknown = copyOf(this.#settings.input);
    return new PlainRun(machine, { id: ACTOR_ID, input, maxMicrosteps: settings.maxMicrosteps });
  }

  #visit(run: PlainRun, previous: Visit | null, step: Step): Visit {
    const { failure } = run;
    const visit = { previous, step, failure, key: this.#keyOf(run), expected: this.#expected(run) };
    if (failure !== null) return { ...visit, activeStates: [], nextSteps: [] };
    const { status, value, context } = run.snapshot;
    const isEnd = status !== "active" || this.#settings.stopWhen({ value, context });
    return {
      ...visit,
      activeStates: activeStates(value),
      nextSteps: isEnd ? [] : this.#stepsFrom(run, { value, context }),
    };
  }

  #keyOf(run: PlainRun): string {
    return run.failure === null ? canonical([run.describe(this.#settings.select), run.timers]) : this.#expected(run);
  }

  #expected({ failure, snapshot }: PlainRun): string {
    if (failure !== null) return `a failure: ${textOf(failure.thrown)}`;
    const { status, value, context, output } = snapshot;
    return describeView(this.#settings, { status: status === "active" ? status : "done", value, context, output });
  }

  #stepsFrom(run: PlainRun, state: ModelState): readonly Step[] {
    const sends = this.#eventsFor(run.handledTypes, state).map((event) => this.#send(event));
    const invocations = run.invocations.flatMap((standIn) => {
      const { name, input } = standIn;
      const step = { type: "invocation", name, identity: identityOf(standIn) } as const;
      return outcomesOf(this.#settings, name, input).map((outcome) => ({ ...step, outcome }));
    });
    const waits = run.timers.slice(0, 1).map(({ inMs }) => ({ type: "wait", ms: inMs }) as const);
    return [...sends, ...invocations, ...waits];
  }

  #eventsFor(handled: readonly string[], state: ModelState): readonly AnyEventObject[] {
    const samples = this.#settings.events?.(state);
    if (samples === undefined) return handled.filter((type) => !/^xstate\.|\*$/.test(type)).map((type) => ({ type }));
    return samples.filter((event) => {
      const problem = eventProblem(event);
      if (problem !== null)
        throw new InvalidOptionError("events", event, "events that callers may send", `but ${problem}`);
      this.#assertHandled(event);
      return handled.some((type) => handles(type, event.type));
    });
  }

  /** A sample with a misspelled type would never be sent, and the test would pass without it. */
  #assertHandled(event: AnyEventObject): void {
    const { transitions, events } = describeMachine(this.kind.machine);
    if (transitions.some((transition) => handles(transition.event, event.type))) return;
    const rule = `samples of the events that the machine handles (${events.join(", ")})`;
    throw new InvalidOptionError("events", event, rule, `but no state handles ${JSON.stringify(event.type)}`);
  }

  /** The model cannot wait for an asynchronous schema, and then takes the event as it is. */
  #send(event: AnyEventObject): Step {
    const validated = validateEvent(this.kind, copyOf(event));
    if (typeof validated !== "string")
      return { type: "send", event, validated: validated instanceof Promise ? event : validated };
    throw new InvalidOptionError("events", event, "samples that pass the kind's schema", `but ${validated}`);
  }
}

function handles(descriptor: string, type: string): boolean {
  return descriptor === type || (descriptor.endsWith("*") && `${type}.`.startsWith(descriptor.slice(0, -1)));
}

function take(run: PlainRun, step: Step): void {
  if (step.type === "send") run.send(copyOf(step.validated));
  if (step.type === "wait") run.wait(step.ms);
  if (step.type === "invocation") run.step(() => actOn(run.invocations, step));
}
