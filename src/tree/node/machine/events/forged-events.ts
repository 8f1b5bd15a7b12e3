/**
 * Keeps a confined child from speaking for a machine's own node. A machine cannot see who sent an event, so it would take
 * the child's `node.document` for its configuration, and the child's `node.child` for news of a sibling.
 */
import { forbidden } from "../../../../../machines/grants/grant.js";
import { CONFINED } from "../../../protocol/machine-events.js";
import type { Meta } from "../../../protocol/messages.js";
import type { NodeChildFailedEvent } from "../../children/failed-starts.js";
import type { NodeCore } from "../../core/core.js";
import { reportRejection } from "../../core/rejected-children.js";
import type { NodeChildEvent } from "../child-news.js";
import type { NodeDocumentEvent, NodeStateEvent } from "../logic.js";
import { machineFailure } from "../views/history.js";

/** What `nodeChildren`, `nodeDocument` and `nodeState` send. */
type NodeEvent = NodeChildEvent | NodeChildFailedEvent | NodeDocumentEvent | NodeStateEvent;

const NODE_EVENT_TYPES: Readonly<Record<NodeEvent["type"], true>> = {
  "node.child": true,
  "node.childFailed": true,
  "node.document": true,
  "node.state": true,
};

/**
 * Checks the type that the machine would get. Call it after the schema, which may rename an event.
 *
 * @throws HandlerError MACHINE_EVENT_INVALID
 */
export function assertNotForged(core: NodeCore, type: string, meta: Meta | null): void {
  const child = meta?.[CONFINED];
  if (child === undefined || !Object.hasOwn(NODE_EVENT_TYPES, type)) return;
  const refusal = forbidden({ path: child }, `send ${type}`, "give the event a type of your own");
  reportRejection(core, child, refusal);
  throw machineFailure("MACHINE_EVENT_INVALID", refusal.message);
}
