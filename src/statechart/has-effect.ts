/** Decides whether a machine has handled an event, in the same way for durable and live actors. */
import type { AnyTransitionDefinition } from "xstate";

/** As in XState's `can`: a transition with neither a target nor an action forbids its event. */
export function hasEffect({ target, actions }: AnyTransitionDefinition): boolean {
  return target !== undefined || actions.length > 0;
}
