/** The output that `fractal-tree machine`, `actor` and `live` share. */
import type { Read } from "../../operations/observe/model.js";
import { timeOf } from "./list-page.js";
import { payloadLines } from "./text.js";

export function countText(byState: Readonly<Record<string, number>>): string {
  const states = Object.keys(byState).toSorted();
  return states.map((state) => `${state} ${byState[state]}`).join(", ");
}

/** Explains the machine of a node or of a live actor. */
export function machineLines(name: string, machine: Omit<Read<"machine">, "chart" | "path">): readonly string[] {
  const { status, state, problem } = machine;
  return [
    `${name} is ${status}${state === "" ? "" : ` in the state ${state}`}`,
    ...(problem === "" ? [] : [problem]),
    ...payloadLines("context", machine.context),
    ...historyLines(machine),
  ];
}

export function historyLines({
  handled,
  timers,
  events,
}: Pick<Read<"actor"> | Read<"machine">, "handled" | "timers" | "events">): readonly string[] {
  return [
    `handles: ${handled.join(", ") || "no event"}`,
    ...timers.map(({ event, dueAtMs }) => `timer: ${event}, due at ${timeOf({ atMs: dueAtMs })}`),
    "recent events, newest first:",
    ...events.map((step) => `  ${timeOf(step)}  ${stepText(step)}`),
  ];
}

function stepText(step: { readonly event: string; readonly state: string; readonly isHandled?: boolean }): string {
  return step.isHandled === false ? `${step.event} (ignored in ${step.state})` : `${step.event} -> ${step.state}`;
}
