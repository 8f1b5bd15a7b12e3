/**
 * All steps of a run, with the counts and queues by which a change costs as much as the step has successors.
 *
 * WS1. All of it follows from plan and records: whoever loads a run knows what its writer knew.
 */
import { failurePolicyOf } from "./definition.js";
import { graphOf, type Vertex } from "./graph.js";
import { Heap } from "../state/heap.js";
import { hasEnded } from "./lifecycles.js";
import type { Plan, StepRecord, UndoStatus } from "./records.js";
import { Step } from "./step.js";
import { countsElements, emptyTally } from "./trigger-rules.js";
import { childUndoIdOf, undoVertexOf } from "./undo-steps.js";

export class Steps {
  /** Each after its dependencies. */
  readonly byId = new Map<string, Step>();
  /** Records of steps that the run does not have as it is now. */
  readonly strays: Map<string, StepRecord>;
  /** Something has changed that may let them go on. */
  readonly unreviewed: Step[] = [];
  /** How many wait for what. */
  readonly waits = new Map<string, number>();
  /** Those that no executor of the orchestrator can run. */
  readonly stranded = new Set<Step>();
  /** The undo steps, in the order in which they run. */
  readonly undos: Step[] = [];
  /** The records that have a `failedChild`, by id, strays included. */
  readonly withFailedChild = new Map<string, StepRecord>();
  open = 0;
  running = 0;
  /** How many steps run a child workflow, whatever their status. */
  children = 0;
  /** Attempts that a graceful cancellation lets finish. Clean-up steps wait for them. */
  finishing = 0;
  /** The highest `completionOrder` so far. */
  completions = 0;
  /** Whether a step has failed that fails the run. */
  hasFailure = false;
  #failedUndos = 0;
  readonly #held: ReadonlySet<string>;
  readonly #cleanups: Step[] = [];
  readonly #ready = new Heap(isBefore);
  readonly #alarms = new Heap<{ readonly atMs: number; readonly step: Step }>((one, other) => one.atMs < other.atMs);

  /** `held` is a live set of the ids of steps that must not start. A step that leaves it has to be reviewed. */
  constructor(plan: Plan, records: readonly StepRecord[], held: ReadonlySet<string> = new Set()) {
    this.#held = held;
    this.strays = new Map(records.map((record) => [record.id, record]));
    for (const record of this.strays.values()) this.#noteFailedChild(record);
    for (const vertex of graphOf(plan.definition) as readonly Vertex[]) {
      const step = this.#add(vertex, vertex.definition.id, null); // WS1
      for (const id of vertex.dependencies) step.follow(this.byId.get(id) as Step);
      if (vertex.definition.map?.order === "depth") step.lead = this.byId.get(vertex.source ?? "") ?? null;
      if (vertex.definition.runOnCancel === true) this.#cleanups.push(step);
      if (plan.countsElements === true) this.#countElementsFor(step);
      if (step.isGroup) this.addMembers(step);
    }
    if (plan.format !== undefined) this.#addUndos();
  }

  get undoStatus(): UndoStatus | undefined {
    if (this.undos.length === 0) return undefined;
    if (this.#failedUndos > 0) return "failed";
    return this.open > 0 ? "running" : "completed";
  }

  /** Whether an undo of the run would have something to do. */
  get isUndoable(): boolean {
    return this.completions + this.withFailedChild.size > 0;
  }

  get records(): readonly StepRecord[] {
    return [...Array.from(this.byId.values(), ({ record }) => record), ...this.strays.values()];
  }

  /** Makes a step for each element that the record of a mapped step has. */
  addMembers(group: Step): void {
    const names = namesOf(group.record);
    if (names === undefined) return;
    group.mapping = {
      members: [],
      open: 0,
      running: 0,
      overflow: new Heap(isBefore),
      results: null,
      tally: emptyTally(),
    };
    for (const name of names) {
      const member = this.#add(group.vertex, `${group.id}[${name}]`, group);
      member.index = group.mapping.members.push(member) - 1;
      member.lead = group.lead?.mapping?.members[member.index] ?? null;
      if (member.lead !== null) member.follow(member.lead);
    }
    this.unreviewed.push(group, ...group.successors.filter(({ lead }) => lead === group));
  }

  /** The step has not ended before. */
  put(step: Step, record: StepRecord): void {
    const { alarmMs } = step;
    this.#count(step, -1);
    step.record = record;
    this.#noteFailedChild(record);
    this.#count(step, 1);
    if (step.alarmMs !== alarmMs) this.#watch(step);
    if (hasEnded(record)) this.#tellSuccessors(step);
    else if (record.status !== "running") this.unreviewed.push(step);
    if (record.isCancelling === true && this.finishing === 0)
      for (const each of this.#cleanups) this.unreviewed.push(each);
    if (step.group !== null && !step.isAtWork) this.#refill(step.group);
  }

  enqueue(step: Step): void {
    if (!step.isQueued) this.#ready.add(step);
    step.isQueued = true;
  }

  /** The most urgent one that can start; it stays that until its record changes. */
  get nextReady(): Step | undefined {
    for (let step = this.#ready.first; step !== undefined; step = this.#ready.first) {
      const isReady = step.record.status === "pending" && !step.isPaused && !this.#held.has(step.id);
      if (isReady && hasRoom(step.group)) return step;
      this.#ready.take();
      step.isQueued = isReady;
      if (isReady) step.group?.mapping?.overflow.add(step);
      else if (step.group !== null) this.#refill(step.group);
    }
    return undefined;
  }

  /** Takes `nextReady` out of the queue without changing it. `enqueue` puts it back. */
  dropNextReady(): void {
    const step = this.#ready.take();
    if (step !== undefined) step.isQueued = false;
  }

  /** The one that time changes first. */
  get nextAlarmed(): Step | undefined {
    const alarms = this.#alarms;
    while (alarms.first !== undefined && alarms.first.atMs !== alarms.first.step.alarmMs) alarms.take();
    return alarms.first?.step;
  }

  #add(vertex: Vertex, id: string, group: Step | null): Step {
    const step = new Step(vertex, this.strays.get(id) ?? { id, status: "pending" }, this.byId.size, group);
    this.strays.delete(id);
    this.byId.set(id, step);
    if (vertex.kind === "workflow" && !step.isGroup) this.children += 1;
    this.#count(step, 1);
    this.#watch(step);
    this.unreviewed.push(step);
    return step;
  }

  #countElementsFor(step: Step): void {
    if (!countsElements(step.definition.trigger)) return;
    step.countedGroups = step.vertex.dependencies
      .map((id) => this.byId.get(id) as Step)
      .filter(({ isGroup }) => isGroup);
  }

  #addUndos(): void {
    const records = [...this.strays.values()].filter(
      ({ undoes, isPlaceholder }) => undoes !== undefined && isPlaceholder !== true,
    );
    for (const { id, undoes = "" } of records.toSorted((one, other) => (one.undoOrder ?? 0) - (other.undoOrder ?? 0))) {
      const parent = this.withFailedChild.get(undoes);
      const step =
        parent !== undefined && id === childUndoIdOf(parent)
          ? this.#addChildUndo(id, parent)
          : this.#addUndo(id, undoes);
      const previous = this.undos.at(-1);
      if (previous !== undefined) step.follow(previous);
      this.undos.push(step);
    }
  }

  #addUndo(id: string, undoes: string): Step {
    const undone = this.byId.get(undoes) as Step;
    return Object.assign(this.#add(undoVertexOf(undone.definition, undoes), id, null), { undone });
  }

  /** A re-run may have removed the step that started the child. */
  #addChildUndo(id: string, parent: StepRecord): Step {
    const vertex = { ...undoVertexOf({ id: parent.id }, parent.id), dependencies: [] };
    const undone = this.byId.get(parent.id) ?? new Step(vertex, parent, -1, null);
    return Object.assign(this.#add(vertex, id, null), { undone, undoneChild: parent.failedChild });
  }

  #noteFailedChild(record: StepRecord): void {
    if (record.failedChild !== undefined) this.withFailedChild.set(record.id, record);
  }

  /** Called once for a step: only `Run.rewrite` reopens it, with new `Steps`. */
  #countEnd({ record, group, countsAs, definition }: Step): void {
    if (record.status === "failed" && failurePolicyOf(definition).severity === "error") this.hasFailure = true;
    this.completions = Math.max(this.completions, record.completionOrder ?? 0);
    if (record.undoes !== undefined && record.status === "failed") this.#failedUndos += 1;
    const mapping = group?.mapping ?? null;
    if (mapping === null) return;
    mapping.results = null;
    if (record.status !== "skipped" && record.status !== "cancelled") mapping.tally[countsAs] += 1;
  }

  #count(step: Step, sign: 1 | -1): void {
    if (hasEnded(step.record)) return this.#countEnd(step);
    if (step.record.isCancelling === true) this.finishing += sign;
    const running = step.isAtWork ? sign : 0;
    this.open += sign;
    this.running += running;
    const mapping = step.group?.mapping ?? null;
    if (mapping !== null) {
      mapping.open += sign;
      mapping.running += running;
    }
    for (const waitsFor of step.waitsFor) {
      const waiting = (this.waits.get(waitsFor) ?? 0) + sign;
      if (waiting === 0) this.waits.delete(waitsFor);
      else this.waits.set(waitsFor, waiting);
    }
    if (step.record.status === "unrunnable" && step.vertex.kind === "local")
      this.stranded[sign > 0 ? "add" : "delete"](step);
  }

  #watch(step: Step): void {
    const atMs = step.alarmMs;
    if (atMs !== Infinity) this.#alarms.add({ atMs, step });
  }

  #tellSuccessors({ successors, countsAs, group }: Step): void {
    for (const next of successors) {
      next.tally.open -= 1;
      next.tally[countsAs] += 1;
      this.unreviewed.push(next);
    }
    if (group === null) return;
    if (group.mapping?.open === 0) this.unreviewed.push(group);
    for (const next of group.successors) if (next.countedGroups.length > 0) this.unreviewed.push(next);
  }

  #refill(group: Step): void {
    const next = hasRoom(group) ? group.mapping?.overflow.take() : undefined;
    if (next !== undefined) this.#ready.add(next);
  }
}

function hasRoom(group: Step | null): boolean {
  return (group?.mapping?.running ?? 0) < (group?.definition.map?.maxParallel ?? Infinity);
}

export function namesOf({ names, elements }: StepRecord): readonly string[] | undefined {
  return names ?? elements?.map((_, index) => String(index));
}

function isBefore(one: Step, other: Step): boolean {
  const ahead = (one.definition.priority ?? 0) - (other.definition.priority ?? 0);
  return (ahead || one.vertex.rank - other.vertex.rank || other.place - one.place) > 0;
}
