/** What went wrong in a tree, or was done to it: the payload of `status.incidents`. Whoever reads one checks it. */
import { isText, isUint } from "../tree/protocol/fields.js";
import { isPath } from "../tree/protocol/path.js";

const KINDS = [
  "restart",
  "failure",
  "loss",
  "fencing",
  "escalation",
  "recovery",
  "outage",
  "root",
  "action",
  "drop",
] as const;

/**
 * - `restart`: its supervisor starts the node again
 * - `failure`: it failed or was killed
 * - `loss`: it fell silent, and its parent gave it up
 * - `fencing`: a newer process took its path
 * - `escalation`: its supervisor gave up, and fails in turn
 * - `recovery`: it is ready again after one of these
 * - `outage`: the root lost its connection
 * - `root`: a process began as the root
 * - `action`: an operator acted, or tried to
 * - `drop`: an event that a machine on this node sent was not delivered
 */
export type IncidentKind = (typeof KINDS)[number];

/** One point on the time axis of a tree. */
export interface Incident {
  /** Unique in the tree. */
  readonly id: string;
  /** Milliseconds since 1970, by the clock of the node that saw it. */
  readonly atMs: number;
  readonly kind: IncidentKind;
  /** The node that it is about; the root for actions on services. */
  readonly path: string;
  /** What happened and why, for people. */
  readonly text: string;
  /** Of an action, or a restart that was asked for: the person, as the caller named them. Empty otherwise. */
  readonly by: string;
  /** Of the same: the node or client that asked, as the tree knows it. Empty otherwise. */
  readonly caller: string;
}

/** The last time that a `Date` can hold. */
const TIME_MAX_MS = 8.64e15;

/** The known fields of an incident; null for anything else. */
export function toIncident(value: unknown): Incident | null {
  const { id, atMs, kind, path, text, by, caller } = (value ?? {}) as Incident;
  const isWellFormed = [id, path, text, by, caller].every(isText) && isUint(atMs) && atMs <= TIME_MAX_MS;
  return isWellFormed && KINDS.includes(kind) && isPath(path) ? { id, atMs, kind, path, text, by, caller } : null;
}

/** Returns the last `count` drops and the last `count` other incidents, in their order. A steady leak of events would otherwise hide a crash. */
export function latestOf(incidents: readonly Incident[], count: number): Incident[] {
  const drops = incidents.filter(({ kind }) => kind === "drop").slice(-count);
  const others = incidents.filter(({ kind }) => kind !== "drop").slice(-count);
  const latest = new Set([...drops, ...others]);
  return incidents.filter((incident) => latest.has(incident));
}
