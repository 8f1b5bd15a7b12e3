/**
 * The machine of the node under test, in one run. It really runs in its node, with two differences: the listed actors are
 * stand-ins, and its timers fire only when the test says so. Everything that it does in a step is recorded.
 */
import type { AnyEventObject, AnyStateMachine, AnyTransitionDefinition, InspectionEvent } from "xstate";
import { type StandIn, StandIns } from "../../actors/statechart/model/stand-ins.js";
import { InvalidOptionError } from "../../base/errors.js";
import type { Clock } from "../../base/time/clock.js";
import type { MachineProbe } from "../../tree/node/machine/machine-probes.js";
import { describeMachine, hasTransitionFor } from "../../tree/statechart/describe.js";
import { type PendingTimer, PlainActor, type PlainActorOptions } from "../../tree/statechart/plain-actor.js";
import { activeStates, innermostStates, type MachineView } from "../../tree/statechart/view.js";
import { copyOf } from "../actors/canonical.js";
import type { MachineTestSettings, SentEvent } from "./options.js";
import { transitionsOf } from "./transitions.js";

/** What the machine has done in one step of the test. */
export interface StepRecord {
  /** Its active states after each event, including those that it has left again. */
  readonly passed: (readonly string[])[];
  /** The positions of its transitions in the chart. */
  readonly transitions: Set<number>;
  readonly sent: SentEvent[];
  /** The delay of the timer that has fired, if one has. */
  delayMs?: number;
}

interface HeldTimer {
  readonly delayMs: number;
  readonly dueAtMs: number;
  readonly callback: () => void;
}

export class TestedMachine implements MachineProbe {
  /** As the user has given it. */
  readonly original: AnyStateMachine;
  readonly sentSoFar: SentEvent[] = [];
  /** Null before the start. */
  view: MachineView | null = null;
  record: StepRecord = newRecord();
  readonly #replaced: AnyStateMachine;
  readonly #standIns: StandIns;
  readonly #positions: ReadonlyMap<AnyTransitionDefinition, number>;
  readonly #heldTimers = new Set<HeldTimer>();
  #actor: PlainActor | null = null;

  /** @throws InvalidOptionError for a misspelled name, which would let the real logic run or the test pass unseen */
  constructor(machine: AnyStateMachine, { invocations, events }: MachineTestSettings) {
    const names = new Set<string>();
    this.original = machine;
    this.#standIns = new StandIns((name) => {
      names.add(name);
      return Object.hasOwn(invocations, name);
    });
    this.#replaced = this.#standIns.replaceIn(machine);
    this.#positions = new Map(transitionsOf(this.#replaced).map((transition, position) => [transition, position]));
    assertNamed(Object.keys(invocations), names);
    assertHandled(events, machine);
  }

  get runningStandIns(): readonly StandIn[] {
    return [...this.#standIns.running];
  }

  /** Earliest first. */
  get timers(): readonly PendingTimer[] {
    return this.#actor?.timers ?? [];
  }

  /** The innermost active states. */
  get states(): readonly string[] {
    return this.view === null ? [] : innermostStates(activeStates(this.view.value));
  }

  beginStep(): void {
    this.record = newRecord();
  }

  fireNextTimer(): void {
    const [first] = [...this.#heldTimers].toSorted((one, other) => one.dueAtMs - other.dueAtMs);
    if (first === undefined) return;
    this.#heldTimers.delete(first);
    this.record.delayMs = first.delayMs;
    first.callback();
  }

  createActor(options: PlainActorOptions): PlainActor {
    const { inspect } = options;
    this.#actor = new PlainActor({
      ...options,
      machine: this.#replaced,
      clock: this.#withHeldTimers(options.clock),
      inspect: (event) => {
        this.#noteTransitions(event);
        if (typeof inspect === "function") inspect(event);
        else inspect?.next?.(event);
      },
      onStep: (step) => {
        this.view = step.view;
        this.record.passed.push(activeStates(step.view.value));
        options.onStep(step);
      },
    });
    return this.#actor;
  }

  sent(target: string | null, event: AnyEventObject): void {
    const sent = { to: target ?? "parent", event: copyOf(event) };
    this.record.sent.push(sent);
    this.sentSoFar.push(sent);
  }

  #noteTransitions(event: InspectionEvent): void {
    if (event.type !== "@xstate.microstep") return;
    // oxlint-disable-next-line no-underscore-dangle -- XState's name
    for (const transition of event._transitions) {
      const position = this.#positions.get(transition);
      if (position !== undefined) this.record.transitions.add(position);
    }
  }

  #withHeldTimers(clock: Clock): Clock {
    return {
      now: () => clock.now(),
      wallNow: () => clock.wallNow(),
      defer: (callback) => clock.defer(callback),
      setTimeout: (callback, delayMs) => {
        const timer = { delayMs, dueAtMs: clock.wallNow() + delayMs, callback };
        this.#heldTimers.add(timer);
        return timer;
      },
      clearTimeout: (timer) => void this.#heldTimers.delete(timer as HeldTimer),
    };
  }
}

function newRecord(): StepRecord {
  return { passed: [], transitions: new Set(), sent: [] };
}

function assertNamed(listed: readonly string[], names: ReadonlySet<string>): void {
  const unknown = listed.find((name) => !names.has(name));
  if (unknown === undefined) return;
  throw new InvalidOptionError("invocations", unknown, `named as the machine's actors (${[...names].join(", ")})`);
}

function assertHandled(samples: readonly AnyEventObject[], machine: AnyStateMachine): void {
  const chart = describeMachine(machine);
  const stray = samples.find(({ type }) => !hasTransitionFor(chart, type));
  if (stray === undefined) return;
  throw new InvalidOptionError("events", stray.type, `events that the machine handles (${chart.events.join(", ")})`);
}
