/**
 * Gathers the _slips_ of a test: misspelt events and unknown targets. The runtime drops such an event and goes on, so no
 * step fails. They fail the test at its end, when the report is whole and all children are known.
 */
import { unknownEventsOf } from "../../machine-nodes/events/unknown-events.js";
import { EventHandlers } from "./event-handlers.js";
import type { MachineRun } from "./runs/machine-run.js";
import type { MachineTestSettings } from "./options.js";
import { logIfUnknown, logInnerEvents, sendingsOf, unknownRaisesOf } from "./sendings.js";
import { repeats, type Search, type Suspect, Targets } from "./targets.js";

const EVENT_REMEDY = "Correct the event's type, or give the receiver a transition for it.";
/** A wrong prefix makes a slip of each id. */
const SHOWN_MAX = 5;

/** The earliest step at which a run has shown a slip. */
interface Sighting {
  readonly run: MachineRun;
  readonly stepCount: number;
}

export interface Slip extends Sighting {
  /** The mistake and its remedy. */
  readonly text: string;
  /** Whether another run shows it after its last step. */
  isIn(run: MachineRun): boolean;
}

export class Slips {
  readonly #targets: Targets;
  readonly #handlers = new EventHandlers();
  readonly #unknownEvents = new Set<string>();
  /** By the runtime's text. */
  readonly #misspelt = new Map<string, Sighting>();
  /** By the target. */
  readonly #suspects = new Map<string, Sighting & { readonly suspect: Suspect }>();

  constructor(settings: MachineTestSettings) {
    this.#targets = new Targets(settings);
  }

  get unknownEvents(): readonly string[] {
    return [...this.#unknownEvents].toSorted();
  }

  get unknownTargets(): readonly string[] {
    return this.#targets.unknown;
  }

  /** Call it before a run's first step. */
  begin({ machines }: MachineRun): void {
    this.#targets.watch(machines.own);
    this.#handlers.addDeclared(machines);
  }

  /** Call it after each step. */
  add(run: MachineRun): void {
    const stepCount = run.taken.length;
    for (const suspect of this.#targets.suspectsOf(run))
      keepEarlier(this.#suspects, suspect.to, { run, stepCount, suspect });
    this.addEvents(run);
  }

  /** Call it after an ending. Its steps are not seen one by one, so they tell nothing about targets. */
  addEvents(run: MachineRun): void {
    const stepCount = run.taken.length;
    this.#handlers.addRunning(run.machines);
    for (const text of misspeltEventsOf(run)) keepEarlier(this.#misspelt, text, { run, stepCount });
    for (const { text } of unknownEventsOf(run.tree.core)) this.#unknownEvents.add(text);
    for (const text of unknownRaisesOf(run.machines)) this.#unknownEvents.add(text);
  }

  /** Call it when all paths have been taken. Returns the slip with the shortest path, whose text also names others. */
  verdict(search: Search): Slip | undefined {
    const found = [...this.#ofEvents(), ...this.#ofTargets(search)];
    const slips = found.toSorted((one, other) => one.stepCount - other.stepCount);
    const [first, ...others] = slips.slice(0, SHOWN_MAX);
    return first && { ...first, text: [first.text, ...others.map(({ text }) => `Also, ${text}`)].join("\n") };
  }

  #ofEvents(): readonly Slip[] {
    const slips = [...this.#misspelt].filter(([text]) => !this.#handlers.isMeantForAnother(text));
    return slips.map(([text, sighting]) => ({
      ...sighting,
      text: `${text}\n${EVENT_REMEDY}`,
      isIn: (run) => misspeltEventsOf(run).includes(text),
    }));
  }

  #ofTargets(search: Search): readonly Slip[] {
    return [...this.#suspects.values()].flatMap(({ suspect, ...sighting }) => {
      const text = this.#targets.judge(suspect, search);
      const isIn = (run: MachineRun): boolean => repeats(run, suspect);
      return text === null ? [] : { ...sighting, text, isIn };
    });
  }
}

/**
 * Those of the run so far, and the unknown events that its last step has raised. Call it after each step, because the
 * runtime does not see all of them.
 */
export function misspeltEventsOf({ machines, actors, tree }: MachineRun): readonly string[] {
  for (const sending of sendingsOf(machines, actors.targets))
    if (machines.at(sending.to) === undefined) logIfUnknown(machines, sending);
  logInnerEvents(machines);
  const sent = unknownEventsOf(tree.core).flatMap(({ text, isMisspelt }) => (isMisspelt ? text : []));
  return [...sent, ...new Set(unknownRaisesOf(machines))];
}

function keepEarlier<Kept extends Sighting>(sightings: Map<string, Kept>, key: string, sighting: Kept): void {
  if (sighting.stepCount < (sightings.get(key)?.stepCount ?? Infinity)) sightings.set(key, sighting);
}
