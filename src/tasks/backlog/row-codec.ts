/** The column `task` of the backlog and of the inbox: a `TaskRow` as MessagePack. */
import type { TaskRow } from "../../../machines/tasks/rows.js";
import { decodePayload, encodePayload } from "../../tree/protocol/payloads/payload.js";

export function encodeRow(row: TaskRow): Uint8Array {
  return encodePayload(row, "task");
}

/** Returns null if the bytes are no task. */
export function decodeRow(bytes: Uint8Array): TaskRow | null {
  try {
    const row = decodePayload(bytes, "task");
    return isTaskRow(row) ? row : null;
  } catch {
    return null;
  }
}

function isTaskRow(row: unknown): row is TaskRow {
  if (!Array.isArray(row)) return false;
  const [type, terms, , creator, createdMs] = row as readonly unknown[];
  const { idempotencyKey = "" } = (terms ?? {}) as { readonly idempotencyKey?: unknown };
  const areTexts = [type, creator, idempotencyKey ?? ""].every((each) => typeof each === "string");
  return areTexts && typeof terms === "object" && Number.isFinite(createdMs);
}
