/** What the simulation knows of each task that the queue has accepted. */
import type { TaskAnswer } from "../../../../machines/tasks/requests.js";
import type { Outcome } from "../../../../src/coordination/host/host-contract.js";
import type { Creation } from "./order.js";

export interface Accepted {
  readonly type: string;
  creation: Creation;
  /** The tasks of one lane that were created directly start in order. */
  lane: string | null;
  /** The earliest and the latest time at which its next attempt may be due. */
  dueMs: number;
  dueByMs: number;
  /** Not counting attempts that were released, or that a retry follows. */
  starts: number;
  fate: "runs" | "cancelled" | "either";
  /** Null while it is unfinished, and after a bulk cancellation, whose answers name no tasks. */
  end: "completed" | "dead" | "cancelled" | "deleted" | null;
  failures: number;
  hasSnoozed: boolean;
}

export function answerIn<Type extends TaskAnswer["type"]>(
  outcome: Outcome,
): Extract<TaskAnswer, { type: Type }> | undefined {
  return outcome.status === "answered" ? (outcome.answer as Extract<TaskAnswer, { type: Type }>) : undefined;
}
