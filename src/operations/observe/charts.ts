/** Words for the states and events of users' machines, for nodes and durable actors alike. */
import type { StateValue } from "xstate";
import { hasTransitionFor, type MachineChart } from "../../statechart/describe.js";
import { isReservedType } from "../../tree/protocol/machine-events.js";
import { ACTION_FAILED } from "../../statechart/steps/crash-cause.js";
import { activeStates, innermostStates } from "../../statechart/view.js";

const ACTOR_ERROR = "xstate.error.actor.";

/** The innermost active states: `paid.packing`, or `lamp.on, fan.off` for parallel states. */
export function stateText(value: StateValue): string {
  return innermostText(activeStates(value));
}

/** As `stateText`, for the paths of all active states. */
export function innermostText(paths: readonly string[]): string {
  return innermostStates(paths).join(", ");
}

/** An event's type, or for one of XState's own events what it means: `after 30 d in unpaid`. */
export function eventText(chart: MachineChart | null, type: string): string {
  if (type === "xstate.init") return "(start)";
  if (type === "xstate.stop") return "(stop)";
  if (type === ACTION_FAILED) return "(async action failed)";
  if (!isReservedType(type)) return type;
  const transition = chart?.transitions.find(({ event }) => event === type);
  if (transition === undefined) return type;
  return transition.from === "" ? transition.label : `${transition.label} in ${transition.from}`;
}

/** As `eventText`, for a pending timer. Only that of an ask has the type of an actor's error: `timeout: claim in waiting`. */
export function timerText(chart: MachineChart | null, type: string): string {
  if (!type.startsWith(ACTOR_ERROR)) return eventText(chart, type);
  const text = eventText(chart, type);
  return text === type ? "timeout of an ask" : text.replace(/^error/, "timeout");
}

/** The event types for which the active states have a transition. Guards may still prevent it. */
export function handledEvents(chart: MachineChart, value: StateValue): string[] {
  const active = new Set(["", ...activeStates(value)]);
  return chart.events.filter((type) => chart.transitions.some(({ from, event }) => event === type && active.has(from)));
}

/** What an operator is told after sending an event. A type that no state handles is probably misspelt. */
export function sentText(
  receiver: string,
  type: string,
  value: StateValue,
  chart: MachineChart | null,
  isHandled = true,
): string {
  const states = stateText(value);
  const state = states === "" ? "" : `, and its state is ${states}`;
  if (chart === null || hasTransitionFor(chart, type))
    return `${receiver} has ${isHandled ? "processed" : "ignored"} ${type}${state}`;
  return `${receiver} has ignored ${type}, which no state of its machine handles${state}`;
}
