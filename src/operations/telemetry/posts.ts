/** Tells the one-way events of machines from calls. Both are activities of the kind `call`. */
import type { Activity } from "../../tree/node/options/activity.js";

/** Whether the activity hands over events of `sendToNode` or `sendParent`. No answer ends it. */
export function isPost({ kind, event }: Activity): boolean {
  return kind === "call" && event !== undefined;
}
