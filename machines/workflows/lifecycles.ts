/** The lives of a run and of one of its steps. */
import { setup } from "xstate";
import { lifecycleTable } from "../state/lifecycle.js";

export type StepEnd = "completed" | "failed" | "skipped" | "upstream_failed" | "cancelled";
export type StepStatus = "pending" | "running" | "waiting" | "retrying" | "unrunnable" | StepEnd;
export type StepEvent = `step.${"started" | "awaited" | "delayed" | "stranded" | "returned" | StepEnd}`;

const ENDS = {
  "step.completed": "completed",
  "step.failed": "failed",
  "step.skipped": "skipped",
  "step.cancelled": "cancelled",
} as const;

export const stepMachine = setup({ types: { events: {} as { readonly type: StepEvent } } }).createMachine({
  id: "step",
  description:
    "One step of a workflow run. A re-run or a rollback replaces it with a new step, unless it was cancelled.",
  initial: "pending",
  states: {
    pending: {
      description: "The step waits for its dependencies, for a free slot, or to be resumed.",
      on: {
        "step.started": "running",
        "step.awaited": "waiting",
        "step.stranded": "unrunnable",
        "step.upstream_failed": "upstream_failed",
        ...ENDS,
      },
    },
    running: {
      description: "One attempt is running, with its own token. For a mapped step, the elements are running.",
      on: {
        "step.delayed": "retrying",
        "step.stranded": "unrunnable",
        "step.returned": "pending",
        "step.upstream_failed": "upstream_failed",
        ...ENDS,
      },
    },
    waiting: {
      description: "Waits for a signal, or sleeps.",
      on: { "step.upstream_failed": "upstream_failed", ...ENDS },
    },
    retrying: { description: "Between two attempts.", on: { "step.returned": "pending", ...ENDS } },
    unrunnable: {
      description: "No process has an executor for the step.",
      on: { "step.returned": "pending", ...ENDS },
    },
    completed: { description: "The step has a result.", type: "final" },
    failed: { description: "Its attempts or its time are used up.", type: "final" },
    skipped: { description: "Its trigger rule or its executor says that it is not needed.", type: "final" },
    upstream_failed: { description: "A failure has ruled out the step or its successors.", type: "final" },
    cancelled: { description: "The step was cancelled, and never runs again.", type: "final" },
  },
});

export const stepTable = lifecycleTable<StepStatus, StepEvent>(stepMachine);

export type RunStatus = "pending" | "running" | "paused" | "cancelling" | "completed" | "failed" | "cancelled";
export type RunEvent =
  `run.${"resumed" | "paused" | "cancelled" | "completed" | "failed" | "reopened" | "rolledBack" | "undoing"}`;

const OPEN = {
  "run.resumed": "running",
  "run.paused": "paused",
  "run.rolledBack": "paused",
  "run.cancelled": "cancelling",
} as const;
const ENDED = { "run.reopened": "running", "run.rolledBack": "paused" } as const;

export const runMachine = setup({ types: { events: {} as { readonly type: RunEvent } } }).createMachine({
  id: "run",
  description: "One run of a workflow.",
  initial: "pending",
  states: {
    pending: { description: "Created, and not started.", on: OPEN },
    running: {
      description: "The run's steps start as soon as they can.",
      on: { ...OPEN, "run.completed": "completed", "run.failed": "failed" },
    },
    paused: { description: "No new step starts. Running steps continue.", on: OPEN },
    cancelling: {
      description: "Waits for the attempts in flight, then runs its clean-up and undo steps.",
      on: { "run.cancelled": "cancelling", "run.completed": "cancelled", "run.failed": "cancelled" },
    },
    completed: {
      description: "All steps have ended, and any failures were allowed.",
      on: { ...ENDED, "run.undoing": "cancelling" },
    },
    failed: { description: "All steps have ended, and at least one failure was not allowed.", on: ENDED },
    cancelled: {
      description: "Its steps never run again; only a failed undo can be retried.",
      on: { "run.undoing": "cancelling" },
    },
  },
});

export const runTable = lifecycleTable<RunStatus, RunEvent>(runMachine);

const ENDED_STATUSES: ReadonlySet<string> = new Set(["completed", "failed", "skipped", "upstream_failed", "cancelled"]);

export function hasEnded({ status }: { readonly status: StepStatus | RunStatus }): boolean {
  return ENDED_STATUSES.has(status);
}
