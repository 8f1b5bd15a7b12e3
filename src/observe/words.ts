/** Words that the dashboard and the terminal share. It runs in browsers, too. */
import type { NodeHold } from "../node/handlers/hold.js";
import type { TreeRow } from "../node/view/tree-view.js";
import type { Payload } from "./payloads.js";

export function holdOf({ by, reason, atMs }: NodeHold): string {
  return `by ${by}${reason && ` (${reason})`} since ${new Date(atMs).toISOString()}`;
}

export function stateOf({
  state,
  link,
  draining,
  held,
  reasons,
}: Pick<TreeRow, "state" | "link" | "draining" | "held" | "reasons">): string {
  const notes = [
    ...(link === "alive" || link === "opening" ? [] : [link]),
    ...reasons,
    ...(draining ? ["draining"] : []),
    ...(held ? ["held"] : []),
  ];
  return notes.length === 0 ? state : `${state} (${notes.join(", ")})`;
}

/** False for the library's own contracts and operations, such as `ft-client@1`, which a node serves once it takes a lock. */
export function isOfApplication(name: string): boolean {
  return !name.startsWith("ft-");
}

/** For services that keep a reason, and no person. */
export function signature(who: string, reason: string | undefined): string {
  return reason === undefined ? `by ${who}` : `${reason} (by ${who})`;
}

export function toneOfNode({ state, link, draining, held, unseen }: TreeRow): "good" | "warning" | "bad" {
  if (state === "FAILED" || link === "dead") return "bad";
  return state === "SYNCHRONIZED" && link === "alive" && !draining && !held && unseen === "" ? "good" : "warning";
}

const TONES = {
  active: ["running", "full"],
  good: ["completed", "complete", "converged", "arrived", "ready"],
  warning: ["waiting", "limited", "queued", "retrying", "paused", "questioned", "cancelling", "high"],
  bad: ["failed", "failing", "unreachable", "dead", "expired", "unrunnable", "critical"],
};

/** The colour for a state of a task, a worker, a group, a stream, a run or a step, or for the severity of a blocker. */
export function toneOfState(state: string): keyof typeof TONES | "plain" {
  return (Object.keys(TONES) as (keyof typeof TONES)[]).find((tone) => TONES[tone].includes(state)) ?? "plain";
}

/** `2 running, 5 completed` */
export function countsText(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts)
    .flatMap(([state, count]) => (count === 0 ? [] : [`${count} ${state}`]))
    .join(", ");
}

/** In a span with this status no attempt of its step runs. */
export function isWait(status: string): boolean {
  return ["waiting", "retrying", "unrunnable"].includes(status);
}

/** On one line. */
export function payloadText(payload: Payload | null): string {
  if (payload === null) return "";
  if (payload.kind === "withheld") return "withheld";
  return payload.kind === "cut" ? `${payload.text}…` : JSON.stringify(payload.value);
}

/** Without the zeros that make epochs comparable as texts. */
export function epochText(dotted: string): string {
  return dotted.replaceAll(/\b0+(?=\d)/g, "");
}
