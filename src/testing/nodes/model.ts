/** The model of a node: the coordination machine, and what each of the node's children is doing. */
import { initialTransition, type SnapshotFrom, transition } from "xstate";
import {
  type CoordinationEffect,
  type CoordinationEvent,
  coordinationMachine,
  type CoordinationState,
} from "../../../machines/node/coordination.js";
import { type ChildCounts, isStarted, NO_CHILDREN } from "../../../machines/node/thresholds.js";
import { nextBackoffMs } from "../../../machines/supervision/backoff.js";
import { coordinationInput } from "../../tree/node/coordination/coordination-run.js";
import type { ResolvedNodeOptions } from "../../tree/node/options/options.js";
import { PROBE_ANSWER_MAX_MS } from "../../tree/node/parent/announcer.js";
import type { Model } from "../model-graph.js";
import type { ModelChild } from "./options.js";

export type Step =
  | { readonly type: "create" | "start" | "timeout" | "fail" | "cleanUp" | "retry" | "stop" }
  | { readonly type: "loseParent" | "regainParent" | "findParent" | "sync" }
  | { readonly type: "join" | "leave" | "crash" | "die"; readonly child: ModelChild };

type Snapshot = SnapshotFrom<typeof coordinationMachine>;

type ChildStatus = "absent" | "ready" | "failed";

type Transition = Pick<Visit, "snapshot" | "entered">;

/** The situation after a step. */
export interface Visit {
  readonly previous: Visit | null;
  readonly step: Step;
  readonly snapshot: Snapshot;
  /** The states that the step enters, including those that it only passes. */
  readonly entered: readonly CoordinationState[];
  /** In the order of the children. */
  readonly statuses: readonly ChildStatus[];
  /** A supervised child has crashed. Only `canRepeat` allows a second crash, so that no path exceeds a restart limit. */
  readonly hasRestarted: boolean;
}

const CHILD_VERBS = { join: "joins", leave: "leaves", crash: "crashes", die: "dies silently" } as const;
const CHILD_STATUSES = { join: "ready", leave: "absent", crash: "failed", die: "failed" } as const;

/** A generous limit for the time in which a node finds a silent child dead. */
export function detectionMaxMs({ failureDetector, heartbeat }: ResolvedNodeOptions): number {
  return 2 * (failureDetector.deadMs + failureDetector.pauseMs + heartbeat.maxMs);
}

/** Whether an autonomous node lacks its parent. In the model, it begins each attempt without one. */
export function isAlone({ context }: Snapshot): boolean {
  return context.isAutonomous === true && !context.uplinkOpen;
}

export function describeStep(step: Step, from: CoordinationState | undefined): string {
  if ("child" in step) return `${step.child.id} ${CHILD_VERBS[step.type]}`;
  if (step.type === "timeout") return from === "CONNECTING" ? "init timeout" : "recovery timeout";
  if (step.type === "sync") return "parent sends a document";
  if (step.type === "loseParent") return "parent leaves";
  if (step.type === "regainParent") return "parent returns";
  if (step.type === "findParent") return "parent appears";
  return step.type === "cleanUp" ? "clean up" : step.type;
}

export function describeVisit({ step, previous, snapshot }: Visit): string {
  return `${describeStep(step, previous?.snapshot.value)} → ${snapshot.value}`;
}

export class NodeModel implements Model<Visit, Step> {
  readonly initial: Visit;
  readonly #options: ResolvedNodeOptions;
  readonly #children: readonly ModelChild[];
  readonly #hasParent: boolean;
  /** The machine sees only counts, so with many children most steps repeat a transition that is known. */
  readonly #transitions = new Map<string, Transition>();

  constructor(options: ResolvedNodeOptions, children: readonly ModelChild[], hasParent: boolean) {
    this.#options = options;
    this.#children = children;
    this.#hasParent = hasParent;
    const statuses = children.map((): ChildStatus => "absent");
    const [snapshot] = initialTransition(coordinationMachine, coordinationInput(options, hasParent));
    this.initial = { previous: null, step: { type: "create" }, snapshot, entered: [], statuses, hasRestarted: false };
  }

  /** Remote children that are declared alike are interchangeable. */
  keyOf({ step, snapshot, statuses, hasRestarted }: Visit): string {
    if (step.type === "create" || step.type === "stop" || step.type === "sync") return step.type;
    const children = this.#children.map(
      ({ id, critical, isSupervised }, place) => `${isSupervised ? id : ""} ${critical} ${statuses[place]}`,
    );
    return [snapshot.value, hasRestarted, step.type === "loseParent", isAlone(snapshot), ...children.toSorted()].join();
  }

  stepsOf(visit: Visit): readonly Step[] {
    const state = visit.snapshot.value;
    const { onFailed, onOrphaned, recoveryTimeoutMs } = this.#options;
    if (visit.previous === null) return [{ type: "start" }];
    if (visit.step.type === "stop" || visit.step.type === "sync") return [];
    if (visit.step.type === "loseParent") {
      const reconnectsInTime =
        isAlone(visit.snapshot) || recoveryTimeoutMs === null || recoveryTimeoutMs > PROBE_ANSWER_MAX_MS;
      return reconnectsInTime ? [{ type: "regainParent" }, { type: "stop" }] : [{ type: "stop" }];
    }
    if (state === "FAILED") return [{ type: "cleanUp" }, { type: "stop" }];
    if (state === "DISCONNECTED") return onFailed === "end" ? [] : [{ type: "retry" }, { type: "stop" }];
    const steps = this.#children.flatMap((child) => this.#stepsOfChild(child, visit));
    const { counts, thresholds } = visit.snapshot.context;
    const lacksOnlyParent = isAlone(visit.snapshot) && isStarted(counts, thresholds);
    if (lacksOnlyParent) steps.push({ type: "findParent" });
    const hasTimeout =
      state === "CONNECTING" || (state === "DEGRADED" && recoveryTimeoutMs !== null && !lacksOnlyParent);
    // The supervisor's own timeout would end a start that is held for so long.
    if (hasTimeout && this.#nextToStart(visit) === undefined) steps.push({ type: "timeout" });
    if (this.#hasParent && state === "SYNCHRONIZED" && onOrphaned !== "stop") steps.push({ type: "loseParent" });
    if (state === "SYNCHRONIZED") steps.push(...this.#silentDeaths(steps, visit));
    if (this.#hasParent && state === "SYNCHRONIZED") steps.push({ type: "sync" });
    return [...steps, { type: "fail" }, { type: "stop" }];
  }

  /** Whether a node that has recovered from this step can take it again, within its own limits. */
  canRepeat(recovered: Visit, step: Step): boolean {
    const { intensity, childIntensity } = this.#options.supervision;
    const allowsTwo = Math.min(intensity ?? Infinity, childIntensity) >= 2 && this.#waitsForRestarts();
    const possible = this.stepsOf(allowsTwo ? { ...recovered, hasRestarted: false } : recovered);
    const state = recovered.snapshot.value;
    return possible.some((each) => describeStep(each, state) === describeStep(step, state));
  }

  /** A remote child can die silently, unless a timeout might expire first. A supervised one is dead after its crash. */
  #silentDeaths(steps: readonly Step[], visit: Visit): Step[] {
    const { children, recoveryTimeoutMs } = this.#options;
    const waitsForDetection =
      (recoveryTimeoutMs ?? Infinity) > detectionMaxMs(this.#options) &&
      this.#nextToStart(visit) === undefined &&
      !children.some(({ owned }) => owned?.progress?.whileIdle);
    if (!waitsForDetection) return [];
    return steps.flatMap((step): Step[] => (step.type === "leave" ? [{ ...step, type: "die" }] : []));
  }

  /** Whether the recovery timeout exceeds the longest delay before a second restart. */
  #waitsForRestarts(): boolean {
    const { recoveryTimeoutMs, supervision } = this.#options;
    const firstMs = nextBackoffMs(supervision.backoff, 0, 1);
    return (recoveryTimeoutMs ?? Infinity) > nextBackoffMs(supervision.backoff, firstMs, 1);
  }

  #stepsOfChild(child: ModelChild, visit: Visit): Step[] {
    if (child.isSupervised) {
      const next = this.#nextToStart(visit);
      if (next === child) return [{ type: "join", child }];
      return next === undefined && !visit.hasRestarted && this.#isRestarted(child) ? [{ type: "crash", child }] : [];
    }
    if (visit.statuses[this.#children.indexOf(child)] !== "ready") return [{ type: "join", child }];
    return [
      { type: "leave", child },
      { type: "crash", child },
    ];
  }

  /** A supervisor starts its children one after another. */
  #nextToStart({ statuses }: Visit): ModelChild | undefined {
    return this.#children.find(({ isSupervised }, place) => isSupervised && statuses[place] !== "ready");
  }

  /** Whether a first crash of the child certainly leads to a restart of all the children that it takes down. */
  #isRestarted(child: ModelChild): boolean {
    const { children, supervision } = this.#options;
    if (supervision.intensity === 0 || supervision.childIntensity === 0) return false;
    return this.#takenDownBy(child).every(({ id }) => {
      const spec = children.find((each) => each.id === id)?.owned?.spec;
      return spec?.restart !== "temporary" && (id !== child.id || spec?.onFailure === undefined);
    });
  }

  #takenDownBy(child: ModelChild): readonly ModelChild[] {
    const { strategy } = this.#options.supervision;
    const supervised = this.#children.filter(({ isSupervised }) => isSupervised);
    if (strategy === "one_for_one") return [child];
    return strategy === "one_for_all" ? supervised : supervised.slice(supervised.indexOf(child));
  }

  next(previous: Visit, step: Step): Visit {
    const statuses = this.#children.map((child, place) =>
      this.#statusAfter(previous, step, child, previous.statuses[place] as ChildStatus),
    );
    const event = eventOf(step, previous.snapshot, this.#countsOf(statuses));
    // A silent child is suspect before it is dead, and counts meanwhile as one that has left.
    const suspected = step.type === "die" ? this.next(previous, { ...step, type: "leave" }) : null;
    const { snapshot, entered: last } = this.#transition((suspected ?? previous).snapshot, event);
    const entered = [...(suspected?.entered ?? []), ...last];
    const hasRestarted = previous.hasRestarted || causesRestart(step);
    return { previous, step, snapshot, entered, statuses, hasRestarted };
  }

  #transition(from: Snapshot, event: CoordinationEvent): Transition {
    const key = JSON.stringify([from.value, from.context, event]);
    const known = this.#transitions.get(key);
    if (known !== undefined) return known;
    const [snapshot, actions] = transition(coordinationMachine, from, event);
    const entered = actions.flatMap(stateEnteredBy);
    const result = { snapshot, entered: entered[0] === from.value ? entered.slice(1) : entered };
    this.#transitions.set(key, result);
    return result;
  }

  #statusAfter(previous: Visit, step: Step, child: ModelChild, status: ChildStatus): ChildStatus {
    if (step.type === "stop") return "absent";
    if (step.type === "cleanUp") {
      // A node that fails for its children, or by a timeout, keeps its supervised children running.
      const isKept = child.isSupervised && previous.step.type !== "fail" && this.#options.onFailed !== "end";
      return isKept ? status : "absent";
    }
    if (!("child" in step)) return status;
    if (causesRestart(step)) {
      return this.#takenDownBy(step.child).includes(child) ? "absent" : status;
    }
    return step.child === child ? CHILD_STATUSES[step.type] : status;
  }

  #countsOf(statuses: readonly ChildStatus[]): ChildCounts {
    const critical = statuses.filter((_, place) => this.#children[place]?.critical);
    return {
      ...NO_CHILDREN,
      expected: statuses.length,
      ready: count(statuses, "ready"),
      failed: count(statuses, "failed"),
      criticalFailed: count(critical, "failed"),
      criticalUnavailable: critical.length - count(critical, "ready"),
    };
  }
}

function causesRestart(step: Step): boolean {
  return step.type === "crash" && step.child.isSupervised;
}

/** XState's type of an action lacks `emit`. */
function stateEnteredBy({ type, params }: { readonly type: string; readonly params: unknown }): CoordinationState[] {
  if (type !== "xstate.emit") return [];
  const { event } = params as { readonly event: CoordinationEffect };
  return event.type === "state.entered" ? [event.state] : [];
}

function count(statuses: readonly ChildStatus[], wanted: ChildStatus): number {
  return statuses.filter((status) => status === wanted).length;
}

function eventOf({ type }: Step, { value: from, context }: Snapshot, counts: ChildCounts): CoordinationEvent {
  switch (type) {
    case "start":
    case "retry":
      return { type: "coordination.requested", counts, uplinkOpen: context.isAutonomous !== true };
    case "timeout":
      return { type: coordinationMachine.states[from]?.after[0]?.eventType } as CoordinationEvent;
    case "fail":
      return { type: "fault.raised", reason: "nodePaths" };
    case "cleanUp":
      return { type: "cleanup.done", retryInMs: null };
    case "loseParent":
      return { type: "uplink.lost" };
    case "regainParent":
    case "findParent":
      return { type: "uplink.opened" };
    case "stop":
      return { type: "shutdown.requested" };
    default:
      return { type: "children.changed", counts };
  }
}
