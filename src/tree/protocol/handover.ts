/** What the processes of one path, and their parent, say when a successor takes over from a predecessor that stops in order. */
import type { InitProbe } from "./messages.js";

/** The reason of the `shutdown.stop` for a process whose path passes to another. */
export const HANDOVER_REASON = "a newer process has taken the path";
/** The reason of the `init.refuse` for its successor. */
export const PREDECESSOR_STOPS = "its predecessor has yet to stop";

/** A probe without an epoch claims nothing. A root's successor asks with it, and its predecessor says its last word. */
export function isQuestion({ parentEpoch }: InitProbe): boolean {
  return parentEpoch.length === 0;
}
