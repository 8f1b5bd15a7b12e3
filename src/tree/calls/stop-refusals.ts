/**
 * Tells the rejections that a node's stop has caused from all others. The neighbour that gets one keeps the call for that
 * node's successor. Such a rejection's message begins with `PATH is stopping`, so its code and its cause reach the caller
 * unchanged if no successor comes.
 */
import { sendableText } from "../protocol/fields.js";
import { type Outcome, refused } from "./call.js";

/** The rejections that a stop can cause, in the node or in the children that end with it. */
const CODES: ReadonlySet<Outcome["code"]> = new Set<Outcome["code"]>([
  "DRAINING",
  "UNAVAILABLE",
  "NOT_READY",
  "UNKNOWN_CHILD",
]);

export function stopRefusal(path: string): Outcome {
  return refused("DRAINING", `${path} is stopping`);
}

export function isStopRefusal({ status, message }: Outcome, path: string): boolean {
  return status === "notStarted" && message.startsWith(`${path} is stopping`);
}

/** Returns the outcome as the stopping node at `path` tells it. */
export function toldWhileStopping(outcome: Outcome, path: string): Outcome {
  const { status, code, message } = outcome;
  if (status !== "notStarted" || !CODES.has(code) || isStopRefusal(outcome, path)) return outcome;
  return { ...outcome, message: sendableText(`${path} is stopping: ${message}`) };
}
