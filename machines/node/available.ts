import type { CoordinationState } from "./coordination.js";

/** Whether a node in this state takes calls. */
export function isAvailableState(state: CoordinationState | undefined): boolean {
  return state === "SYNCHRONIZED" || state === "DEGRADED";
}
