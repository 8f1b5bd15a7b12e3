/** The record of who did what: a line in the node's log, and an incident. */
import { InvalidOptionError } from "../../base/errors.js";
import { flag, record } from "../../base/option-checks.js";
import { assertPath, pathBelow } from "../../tree/protocol/path.js";
import type { ActionRecord, NodeActionInput } from "./node-operations.js";
import type { NodeParts } from "../../tree/node/node-parts.js";
import { incidentLog } from "./incidents.js";

export const LABEL_LENGTH_MAX = 200;
const NOTE_LENGTH_MAX = 1_024;

/** @throws InvalidOptionError */
export function toActionInput(input: unknown): Required<NodeActionInput> {
  const { by, reason = "" } = record("input", input as NodeActionInput);
  return { by: bounded("by", by, 1, LABEL_LENGTH_MAX), reason: bounded("reason", reason, 0, NOTE_LENGTH_MAX) };
}

/** `top` is the node that records. @throws InvalidOptionError, InvalidPathError */
export function toActionRecord(input: unknown, top: string): Required<ActionRecord> {
  const { action, target, path = top, done, text } = record("input", input as ActionRecord);
  assertPath("path", path);
  return {
    ...toActionInput(input),
    path: pathBelow(top, path) === null ? top : path,
    action: bounded("action", action, 1, LABEL_LENGTH_MAX),
    target: bounded("target", target, 0, NOTE_LENGTH_MAX),
    done: done === null ? null : flag("done", done),
    text: bounded("text", text, 0, NOTE_LENGTH_MAX),
  };
}

export function recordAction(
  node: NodeParts,
  { action, target, path, by, reason, done, text }: Required<ActionRecord>,
  caller: string | null,
): void {
  const outcome = done === null ? " may have taken effect" : done ? "" : " did not succeed";
  const told = `${action} ${target}${reason && ` (${reason})`}${outcome}: ${text}`;
  node.core.log.warn({ event: "operator.acted", path, action, target, by, caller, reason, done }, `${by}: ${told}`);
  incidentLog.need(node).note("action", path, told, { by, caller: caller ?? "" });
}

function bounded(field: string, value: unknown, lengthMin: number, lengthMax: number): string {
  if (typeof value === "string" && value.length >= lengthMin && value.length <= lengthMax) return value;
  throw new InvalidOptionError(field, value, `a string of ${lengthMin} to ${lengthMax} characters`);
}
