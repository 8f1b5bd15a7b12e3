/** Counts the losses of other messages than a machine's events, such as broadcasts, so that a burst makes few log lines. */
import type { Loss } from "../tree/protocol/post.js";
import type { NodeCore } from "../tree/node/core/core.js";
import { DroppedEvents, type LossFields } from "./dropped-events.js";
import type { NodeParts } from "../tree/node/node-parts.js";

/** By node, and then by log event. */
const logs = new WeakMap<NodeCore, Map<string, DroppedEvents>>();

/** Warns of a loss under `fields.event`. A line that sums up several losses has the fields of the latest, and `count`. */
export function countLoss(core: NodeCore, loss: Loss, fields: LossFields): void {
  const byEvent = logs.get(core) ?? new Map<string, DroppedEvents>();
  logs.set(core, byEvent);
  // A core whose transport was closed has no owner any more.
  const node = (core.owner as NodeParts | null) ?? { core };
  const log = byEvent.get(fields.event) ?? new DroppedEvents(node, () => false);
  byEvent.set(fields.event, log);
  log.note(loss, fields);
}
