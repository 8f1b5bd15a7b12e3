/** One step of a run in memory: its record, and what follows from the records of the others. */
import { failurePolicyOf, signalsOf, type StepDefinition } from "./definition.js";
import type { Vertex } from "./graph.js";
import type { Heap } from "../state/heap.js";
import { hasEnded } from "./lifecycles.js";
import type { FailedChild, StepRecord } from "./records.js";
import { emptyTally, type Tally, type Verdict, verdictOf } from "./trigger-rules.js";

/** What a mapped step has once its list is known. */
export interface Mapping {
  readonly members: Step[];
  /** Members that have not ended, and that run. */
  open: number;
  running: number;
  /** Ready, but beyond the step's own `maxParallel`. */
  readonly overflow: Heap<Step>;
  results: readonly unknown[] | null;
  /** Members that have ended, except those that were skipped or cancelled. */
  readonly tally: Tally;
}

const NONE: readonly never[] = [];

export class Step {
  readonly vertex: Vertex;
  /** Among all steps of the run. */
  readonly place: number;
  /** The mapped step of which it runs one element. */
  readonly group: Step | null;
  readonly tally: Tally = emptyTally();
  readonly successors: Step[] = [];
  record: StepRecord;
  /** In its group. */
  index = 0;
  /** Whom it follows depth first. */
  lead: Step | null = null;
  mapping: Mapping | null = null;
  isQueued = false;
  /** The mapped dependencies whose elements its trigger rule counts. */
  countedGroups: readonly Step[] = NONE;
  /** In an undo step: the step that it undoes. */
  undone: Step | null = null;
  /** In an undo step that continues the failed undo of a child workflow: that child. */
  undoneChild: FailedChild | null = null;

  constructor(vertex: Vertex, record: StepRecord, place: number, group: Step | null) {
    this.vertex = vertex;
    this.record = record;
    this.place = place;
    this.group = group;
  }

  get id(): string {
    return this.record.id;
  }

  get definition(): StepDefinition {
    return this.vertex.definition;
  }

  get isGroup(): boolean {
    return this.group === null && this.definition.map !== undefined;
  }

  /** An attempt is under way, and takes room. */
  get isAtWork(): boolean {
    return this.record.status === "running" && !this.isGroup;
  }

  /** Its attempts outlive the orchestrator: the next one finds them by their names. */
  get isDetached(): boolean {
    return this.vertex.kind === "task" || this.vertex.kind === "workflow";
  }

  get isWait(): boolean {
    return this.vertex.kind === "signal" || this.vertex.kind === "sleep";
  }

  /** Whether it is a wait that was ended so that the undo could begin. */
  get isUselessWait(): boolean {
    return this.record.status === "upstream_failed" && this.record.uselessWait !== undefined;
  }

  get isPaused(): boolean {
    return this.record.isPaused === true || this.group?.record.isPaused === true;
  }

  get signal(): StepRecord["signal"] {
    return this.record.signal ?? this.group?.record.signal;
  }

  /** What the trigger rules of others take it for. */
  get countsAs(): keyof Tally {
    const { status } = this.record;
    if (status === "failed") return DOWNSTREAM[failurePolicyOf(this.definition).downstream];
    if (status === "cancelled") return "skipped";
    return hasEnded(this.record) ? (status as keyof Tally) : "open";
  }

  /** Whether it waits for all its dependencies, whatever their ends, and one of them has failed. */
  get followsFailure(): boolean {
    const { trigger } = this.definition;
    if (trigger !== "all_done" && trigger !== "none_skipped") return false;
    const { failed, upstream_failed: ruledOut } = (this.group ?? this).tally;
    return failed + ruledOut > 0;
  }

  get verdict(): Verdict {
    if (this.group !== null) return verdictOf("all_success", this.tally);
    if (this.record.isCleanup === true) return verdictOf("all_done", this.tally);
    if (this.lead?.mapping === null || this.lead === null)
      return verdictOf(this.definition.trigger ?? "all_success", this.countedGroups.reduce(withElements, this.tally));
    // Each element waits for its own lead, and nobody for all of them.
    const { countsAs } = this.lead;
    return verdictOf("all_success", { ...this.tally, [countsAs]: this.tally[countsAs] - 1 });
  }

  /** Of a mapped step: the list of its elements' results so far, with null for an element that has none. */
  get result(): unknown {
    const { mapping } = this;
    if (mapping === null) return this.record.result;
    return (mapping.results ??= mapping.members.map(({ record }) => record.result ?? null));
  }

  get element(): unknown {
    if (this.group === null) return this.undone?.element;
    return (this.lead === null ? this.group.record.elements?.[this.index] : this.lead.result) ?? null;
  }

  /** Names the attempt that created its task or child workflow, which is an earlier one if it resumes or undoes a child. */
  get child(): { readonly stepId: string; readonly token: number } {
    if (this.undone !== null && this.undoneChild !== null)
      return { stepId: this.undone.id, token: this.undoneChild.token };
    if (this.undone !== null && this.vertex.kind === "workflow") return this.undone.child;
    return { stepId: this.id, token: this.record.childToken ?? this.record.token ?? 0 };
  }

  /** When all its attempts must be over. */
  get deadlineMs(): number {
    return (this.record.startedMs ?? Infinity) + (this.definition.totalTimeoutMs ?? Infinity);
  }

  /** When time alone changes it. */
  get alarmMs(): number {
    if (hasEnded(this.record) || this.isGroup || this.signal !== undefined) return Infinity;
    return Math.min(this.record.dueMs ?? Infinity, this.deadlineMs);
  }

  get waitsFor(): readonly string[] {
    const { status } = this.record;
    if (status === "waiting")
      return this.vertex.kind === "sleep" ? ["sleep"] : signalsOf(this.definition).map((name) => `signal:${name}`);
    if (status === "unrunnable") return [`executor:${this.vertex.type}`];
    if (status === "retrying") return ["retry"];
    return this.vertex.kind === "workflow" && this.isAtWork ? ["workflow"] : NONE;
  }

  follow(dependency: Step): void {
    dependency.successors.push(this);
    this.tally[dependency.countsAs] += 1;
  }
}

const DOWNSTREAM = { continue: "completed", skip: "skipped", fail: "failed" } as const;

/** Counts a mapped step's elements in its place. It still counts itself while it is open, or if no element counts. */
function withElements(tally: Tally, group: Step): Tally {
  const elements = group.mapping?.tally;
  if (elements === undefined || Object.values(elements).every((count) => count === 0)) return tally;
  const sum = { ...tally };
  if (hasEnded(group.record)) sum[group.countsAs] -= 1;
  for (const end of ["completed", "failed", "upstream_failed", "skipped"] as const) sum[end] += elements[end];
  return sum;
}

/** A step, its elements, and all that depends on them. */
export function branchOf(first: Step): ReadonlySet<Step> {
  const branch = new Set([first]);
  for (const step of branch)
    for (const next of [...step.successors, ...(step.mapping?.members ?? [])]) branch.add(next);
  return branch;
}
