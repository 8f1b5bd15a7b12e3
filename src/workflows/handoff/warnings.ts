/** Finds mistakes in a handoff that its schema allows. They cause a warning, because version 1.0 readers accept them. */
import { parseTime, TIME_RULE } from "../../../machines/workflows/times.js";
import type { HandoffValidationError } from "../../base/errors.js";
import { propertyOf, surface } from "../../base/mishaps.js";
import { quoteInput } from "../../base/text-input.js";

export type Issue = HandoffValidationError["issues"][number];

const CONTEXT_FIELDS = ["taskDescription", "input", "previousResults", "variables", "shared"];
const MESSAGE_FIELDS = ["handoffId", "timestamp", "workflowId", "source", "target", "progress", "metadata"];

/** Returns the known fields that are one level too high or too low, where no reader looks for them. */
export function misplacedFields(message: unknown): readonly Issue[] {
  const context = propertyOf(message, "context");
  return [
    ...misplaced(message, CONTEXT_FIELDS, "message", "message.context"),
    ...misplaced(context, MESSAGE_FIELDS, "message.context", "message"),
  ];
}

function misplaced(holder: unknown, names: readonly string[], from: string, to: string): readonly Issue[] {
  return names
    .filter((name) => propertyOf(holder, name) !== undefined)
    .map((name) => ({ field: `${from}.${name}`, rule: `is ignored there; move it to ${to}.${name}` }));
}

/** The schema's pattern allows days such as February 30. */
export function impossibleTime(timestamp: string): readonly Issue[] {
  if (parseTime(timestamp) !== null) return [];
  return [{ field: "message.timestamp", rule: `should be ${TIME_RULE}, got ${quoteInput(timestamp)}` }];
}

const REMEMBERED_MAX = 100;
const warned = new Set<string>();

/** Emits a process warning for each issue, unless the same one was emitted recently. */
export function warnOf(issues: readonly Issue[]): void {
  for (const { field, rule } of issues) {
    const text = `${field} ${rule}`;
    if (warned.has(text)) continue;
    if (warned.size === REMEMBERED_MAX) warned.clear();
    warned.add(text);
    surface(new Error(text), "a handoff was accepted with a mistake");
  }
}
