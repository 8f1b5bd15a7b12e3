/**
 * Finds the machine whose crash an incident is about. A supervisor that gives up fails in turn, so its own incident quotes a
 * crash that happened further down. The dashboard's page imports this file.
 */
import type { Incident } from "../../inspection/incident.js";
import { CRASHED } from "../../tree/protocol/machine-events.js";

/** The ways in which a supervisor's reason names the child whose reason follows. */
const NAMED_CHILD = /(?:lastly of|child) ([^\s.:]+)(?: failed| ended)?: /g;

/** The path of the node whose machine has crashed, or null if the incident is about no crash. */
export function crashOriginOf({ kind, path, text }: Pick<Incident, "kind" | "path" | "text">): string | null {
  const end = text.indexOf(CRASHED);
  if (end < 0 || kind === "action" || kind === "drop") return null;
  const ids = Array.from(text.slice(0, end).matchAll(NAMED_CHILD), ([, id]) => id);
  // An escalation is filed under the child that its reason names first.
  return [path, ...(kind === "escalation" ? ids.slice(1) : ids)].join(".");
}
