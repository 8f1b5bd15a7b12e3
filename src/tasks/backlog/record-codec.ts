/** The columns `task` and `outcome` of a record, as MessagePack. */
import type { TaskRecord } from "../../../machines/tasks/backlog/contract.js";
import type { TaskFailure } from "../../../machines/tasks/reading/descriptions.js";
import type { DeadRow, EndRow } from "../../../machines/tasks/rows.js";
import { decodePayload, encodePayload } from "../../tree/protocol/payloads/payload.js";
import { decodeRow } from "./row-codec.js";

type Outcome = readonly [end: EndRow | null, failures: readonly TaskFailure[], progress?: unknown];

export function encodeOutcome({
  end,
  failures,
  progress,
}: Pick<TaskRecord, "end" | "failures" | "progress">): Uint8Array {
  const outcome: Outcome = progress === undefined ? [end, failures] : [end, failures, progress];
  return encodePayload(outcome, "task");
}

/** Returns null if the bytes are no ended task. */
export function decodeEnded(taskBytes: Uint8Array, outcomeBytes: Uint8Array): DeadRow | null {
  const task = decodeRow(taskBytes);
  const outcome = decodeOutcome(outcomeBytes);
  if (task === null || outcome === null) return null;
  const [end, failures, progress] = outcome;
  if (end === null) return null;
  return progress === undefined ? [task, end, failures] : [task, end, failures, progress];
}

function decodeOutcome(bytes: Uint8Array): Outcome | null {
  try {
    const outcome = decodePayload(bytes, "task");
    return isOutcome(outcome) ? outcome : null;
  } catch {
    return null;
  }
}

function isOutcome(outcome: unknown): outcome is Outcome {
  if (!Array.isArray(outcome)) return false;
  const [end, failures] = outcome as readonly unknown[];
  return Array.isArray(failures) && (end === null || (Array.isArray(end) && Array.isArray(end[0])));
}
