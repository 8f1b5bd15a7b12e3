/** The answer to an operator's event. It has no data, so it can be sent whatever the machine's context holds. */
import type { MachineView } from "./view.js";

export interface EventOutcome extends MachineView {
  /** Whether a transition took the event. */
  readonly isHandled: boolean;
}

export function eventOutcome({ value, status, tags }: MachineView, isHandled: boolean): EventOutcome {
  return { value, context: undefined, status, tags, isHandled };
}
