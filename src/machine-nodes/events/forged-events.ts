/**
 * Keeps a confined child from speaking for a machine's own node. A machine cannot see who sent an event, so it would take
 * the child's `node.document` for its configuration, and the child's `node.child` for news of a sibling.
 */
import { forbidden } from "../../../machines/grants/grant.js";
import { CONFINED } from "../../tree/protocol/machine-events.js";
import type { Meta } from "../../tree/protocol/messages.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { reportRejection } from "../../confinement/rejected-children.js";
import { machineFailure } from "../views/failures.js";

/** What `nodeChildren`, `nodeDocument` and `nodeState` send. */
const NODE_EVENT_TYPES: ReadonlySet<string> = new Set([
  "node.child",
  "node.childFailed",
  "node.document",
  "node.state",
]);

/**
 * Checks the type that the machine would get. Call it after the schema, which may rename an event.
 *
 * @throws HandlerError MACHINE_EVENT_INVALID
 */
export function assertNotForged(core: NodeCore, type: string, meta: Meta | null): void {
  const child = meta?.[CONFINED];
  if (child === undefined || !NODE_EVENT_TYPES.has(type)) return;
  const refusal = forbidden({ path: child }, `send ${type}`, "give the event a type of your own");
  reportRejection(core, child, refusal);
  throw machineFailure("MACHINE_EVENT_INVALID", refusal.message);
}
