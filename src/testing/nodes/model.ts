/** The model of a node: the coordination machine, and what each of the node's children is doing. */
import { initialTransition, type SnapshotFrom, transition } from "xstate";
import {
  type CoordinationEffect,
  type CoordinationEvent,
  coordinationMachine,
  type CoordinationState,
} from "../../../machines/node/coordination.js";
import { type ChildCounts, NO_CHILDREN } from "../../../machines/node/thresholds.js";
import { coordinationInput } from "../../tree/node/coordination/coordination-run.js";
import type { ResolvedNodeOptions } from "../../tree/node/options/options.js";
import { PROBE_ANSWER_MAX_MS } from "../../tree/node/parent/announcer.js";
import type { Model } from "../model-graph.js";
import type { ModelChild } from "./options.js";

export type Step =
  | { readonly type: "create" | "start" | "timeout" | "fail" | "cleanUp" | "retry" | "stop" }
  | { readonly type: "loseParent" | "regainParent" }
  | { readonly type: "join" | "leave" | "crash"; readonly child: ModelChild };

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
  /** A path has at most one crash of a supervised child, so that it stays within every restart limit. */
  readonly hasRestarted: boolean;
}

export function describeStep(step: Step, from: CoordinationState | undefined): string {
  if ("child" in step) return `${step.child.id} ${{ join: "joins", leave: "leaves", crash: "crashes" }[step.type]}`;
  if (step.type === "timeout") return from === "CONNECTING" ? "init timeout" : "recovery timeout";
  if (step.type === "loseParent") return "parent leaves";
  if (step.type === "regainParent") return "parent returns";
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
    if (step.type === "create" || step.type === "stop") return step.type;
    const children = this.#children.map(
      ({ id, critical, isSupervised }, place) => `${isSupervised ? id : ""} ${critical} ${statuses[place]}`,
    );
    return [snapshot.value, hasRestarted, step.type === "loseParent", ...children.toSorted()].join();
  }

  stepsOf(visit: Visit): readonly Step[] {
    const state = visit.snapshot.value;
    const { onFailed, onOrphaned, recoveryTimeoutMs } = this.#options;
    if (visit.previous === null) return [{ type: "start" }];
    if (visit.step.type === "stop") return [];
    if (visit.step.type === "loseParent") {
      const reconnectsInTime = recoveryTimeoutMs === null || recoveryTimeoutMs > PROBE_ANSWER_MAX_MS;
      return reconnectsInTime ? [{ type: "regainParent" }, { type: "stop" }] : [{ type: "stop" }];
    }
    if (state === "FAILED") return [{ type: "cleanUp" }, { type: "stop" }];
    if (state === "DISCONNECTED") return onFailed === "end" ? [] : [{ type: "retry" }, { type: "stop" }];
    const steps = this.#children.flatMap((child) => this.#stepsOfChild(child, visit));
    const hasTimeout = state === "CONNECTING" || (state === "DEGRADED" && recoveryTimeoutMs !== null);
    // The supervisor's own timeout would end a start that is held for so long.
    if (hasTimeout && this.#nextToStart(visit) === undefined) steps.push({ type: "timeout" });
    if (this.#hasParent && state === "SYNCHRONIZED" && onOrphaned !== "stop") steps.push({ type: "loseParent" });
    return [...steps, { type: "fail" }, { type: "stop" }];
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
    const event = eventOf(step, previous.snapshot.value, this.#countsOf(statuses));
    const { snapshot, entered } = this.#transition(previous.snapshot, event);
    const hasRestarted = previous.hasRestarted || (step.type === "crash" && step.child.isSupervised);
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
    if (step.type === "crash" && step.child.isSupervised) {
      return this.#takenDownBy(step.child).includes(child) ? "absent" : status;
    }
    return step.child === child ? ({ join: "ready", leave: "absent", crash: "failed" } as const)[step.type] : status;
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

/** XState's type of an action lacks `emit`. */
function stateEnteredBy({ type, params }: { readonly type: string; readonly params: unknown }): CoordinationState[] {
  if (type !== "xstate.emit") return [];
  const { event } = params as { readonly event: CoordinationEffect };
  return event.type === "state.entered" ? [event.state] : [];
}

function count(statuses: readonly ChildStatus[], wanted: ChildStatus): number {
  return statuses.filter((status) => status === wanted).length;
}

function eventOf({ type }: Step, from: CoordinationState, counts: ChildCounts): CoordinationEvent {
  switch (type) {
    case "start":
    case "retry":
      return { type: "coordination.requested", counts };
    case "timeout":
      return { type: coordinationMachine.states[from]?.after[0]?.eventType } as CoordinationEvent;
    case "fail":
      return { type: "fault.raised", reason: "nodePaths" };
    case "cleanUp":
      return { type: "cleanup.done", retryInMs: null };
    case "loseParent":
      return { type: "uplink.lost" };
    case "regainParent":
      return { type: "uplink.opened" };
    case "stop":
      return { type: "shutdown.requested" };
    default:
      return { type: "children.changed", counts };
  }
}
