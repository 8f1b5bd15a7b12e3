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
import type { ModelChild } from "./options.js";

export type Step =
  | { readonly type: "create" | "start" | "timeout" | "fail" | "cleanUp" | "retry" | "loseParent" | "stop" }
  | { readonly type: "join" | "leave" | "crash"; readonly child: ModelChild };

type Snapshot = SnapshotFrom<typeof coordinationMachine>;

type ChildStatus = "absent" | "ready" | "failed";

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
  return step.type === "cleanUp" ? "clean up" : step.type;
}

export function pathTo(visit: Visit): readonly Visit[] {
  return visit.previous === null ? [visit] : [...pathTo(visit.previous), visit];
}

export class NodeModel {
  readonly #options: ResolvedNodeOptions;
  readonly #children: readonly ModelChild[];
  readonly #hasParent: boolean;

  constructor(options: ResolvedNodeOptions, children: readonly ModelChild[], hasParent: boolean) {
    this.#options = options;
    this.#children = children;
    this.#hasParent = hasParent;
  }

  /** Searches breadth first. Returns the first visit for each combination of a state, a step and its result. */
  explore(): readonly Visit[] {
    const statuses = this.#children.map((): ChildStatus => "absent");
    const [snapshot] = initialTransition(coordinationMachine, coordinationInput(this.#options, this.#hasParent));
    const queue: Visit[] = [
      { previous: null, step: { type: "create" }, snapshot, entered: [], statuses, hasRestarted: false },
    ];
    const situations = new Set<string>();
    const targets = new Map<string, Visit>();
    for (const visit of queue) {
      const from = visit.snapshot.value;
      for (const step of this.#stepsAfter(visit)) {
        const next = this.#take(visit, step);
        const key = [from, visit.previous === null, describeStep(step, from), ...next.entered].join();
        if (!targets.has(key)) targets.set(key, next);
        if (step.type === "stop" || step.type === "loseParent") continue;
        const situation = this.#situationOf(next);
        if (!situations.has(situation)) queue.push(next);
        situations.add(situation);
      }
    }
    return [...targets.values()];
  }

  /** Remote children that are declared alike are interchangeable. */
  #situationOf({ snapshot, statuses, hasRestarted }: Visit): string {
    const children = this.#children.map(
      ({ id, critical, isSupervised }, place) => `${isSupervised ? id : ""} ${critical} ${statuses[place]}`,
    );
    return [snapshot.value, hasRestarted, ...children.toSorted()].join();
  }

  #stepsAfter(visit: Visit): readonly Step[] {
    const state = visit.snapshot.value;
    const { onFailed, onOrphaned, recoveryTimeoutMs } = this.#options;
    if (visit.previous === null) return [{ type: "start" }];
    if (state === "FAILED") return [{ type: "cleanUp" }];
    if (state === "DISCONNECTED") return onFailed === "end" ? [] : [{ type: "retry" }, { type: "stop" }];
    const steps = this.#children.flatMap((child) => this.#stepsOf(child, visit));
    const hasTimeout = state === "CONNECTING" || (state === "DEGRADED" && recoveryTimeoutMs !== null);
    // The supervisor's own timeout would end a start that is held for so long.
    if (hasTimeout && this.#nextToStart(visit) === undefined) steps.push({ type: "timeout" });
    if (this.#hasParent && state === "SYNCHRONIZED" && onOrphaned !== "stop") steps.push({ type: "loseParent" });
    return [...steps, { type: "fail" }, { type: "stop" }];
  }

  #stepsOf(child: ModelChild, visit: Visit): Step[] {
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

  #take(previous: Visit, step: Step): Visit {
    const statuses = this.#children.map((child, place) =>
      this.#statusAfter(previous, step, child, previous.statuses[place] as ChildStatus),
    );
    const from = previous.snapshot.value;
    const event = eventOf(step, from, this.#countsOf(statuses));
    const [snapshot, actions] = transition(coordinationMachine, previous.snapshot, event);
    const entered = actions.flatMap(stateEnteredBy);
    const hasRestarted = previous.hasRestarted || (step.type === "crash" && step.child.isSupervised);
    return {
      previous,
      step,
      snapshot,
      entered: entered[0] === from ? entered.slice(1) : entered,
      statuses,
      hasRestarted,
    };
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
    case "stop":
      return { type: "shutdown.requested" };
    default:
      return { type: "children.changed", counts };
  }
}
