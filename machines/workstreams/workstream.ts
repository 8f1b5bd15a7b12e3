/** One workstream, from its registration to its convergence. */
import { setup } from "xstate";
import { lifecycleTable } from "../state/lifecycle.js";

export type WorkstreamState =
  | "pending"
  | "queued"
  | "running"
  | "questioned"
  | "stopping"
  | "paused"
  | "arrived"
  | "converged"
  | "failed"
  | "cancelled";

export type WorkstreamEvent =
  /** Its dependencies have their results, and it is its turn. */
  | { readonly type: "stream.queued" }
  | { readonly type: "stream.began" }
  /** Soft recovery: it is silent, stuck or in a deadlock. */
  | { readonly type: "stream.questioned" }
  | { readonly type: "stream.recovered" }
  /** Hard recovery, or its group ends. */
  | { readonly type: "stream.aborted" }
  | { readonly type: "stream.paused" }
  | { readonly type: "stream.resumed" }
  /** Its worker has ended, which costs no retry. */
  | { readonly type: "stream.interrupted" }
  /** It is to run again, or later, as a new task. */
  | { readonly type: "stream.returned" }
  | { readonly type: "stream.arrived" }
  | { readonly type: "stream.converged" }
  | { readonly type: "stream.failed" }
  | { readonly type: "stream.cancelled" };

const HANDLER_ENDS = { "stream.arrived": "arrived", "stream.returned": "pending", "stream.failed": "failed" } as const;
const AT_WORK = { ...HANDLER_ENDS, "stream.interrupted": "queued", "stream.aborted": "stopping" } as const;

export const workstreamMachine = setup({ types: { events: {} as WorkstreamEvent } }).createMachine({
  id: "workstream",
  description: "One workstream, from its registration until its result is merged.",
  initial: "pending",
  states: {
    pending: {
      description: "Waits for its dependencies, or for its turn in a group that runs sequentially.",
      on: { "stream.queued": "queued", "stream.cancelled": "cancelled" },
    },
    queued: {
      description: "Its task waits for a worker.",
      on: {
        "stream.began": "running",
        "stream.returned": "pending",
        "stream.failed": "failed",
        "stream.cancelled": "cancelled",
      },
    },
    running: {
      description: "One handler is running the stream.",
      on: { ...AT_WORK, "stream.questioned": "questioned", "stream.paused": "paused" },
    },
    questioned: {
      description: "Soft recovery: the guardian (the group's watchdog) has asked for the stream's status.",
      on: { ...AT_WORK, "stream.recovered": "running" },
    },
    paused: {
      description: "The stream waits for the other streams at a checkpoint.",
      on: { ...AT_WORK, "stream.resumed": "running" },
    },
    stopping: {
      description: "The handler was told to stop. The stream keeps its locks and resources until the handler ends.",
      on: { ...HANDLER_ENDS, "stream.interrupted": "queued", "stream.cancelled": "cancelled" },
    },
    arrived: {
      description: "The stream has a result, and waits for it to be merged.",
      on: { "stream.converged": "converged" },
    },
    converged: { description: "Its result is published, and its files are in the target.", type: "final" },
    failed: { description: "Retries and fallback are used up; its partial result is kept.", type: "final" },
    cancelled: { description: "Its group was ended, or a dependency has failed.", type: "final" },
  },
});

export const workstreamTable = lifecycleTable<WorkstreamState, WorkstreamEvent["type"]>(workstreamMachine);

export function hasResult({ state }: { readonly state: WorkstreamState }): boolean {
  return state === "arrived" || state === "converged";
}

/** It will never have a result. */
export function isLost({ state }: { readonly state: WorkstreamState }): boolean {
  return state === "failed" || state === "cancelled";
}
