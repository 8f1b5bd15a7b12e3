/** Tells an event that the machine does not know from one that it ignores only in its present state. */
import type { ActorKind } from "../../kind/actor-kind.js";
import { declaresEvent } from "../../kind/declared-events.js";
import type { ActorRecord } from "./record.js";
import type { Change } from "./steps.js";

/** Whether no state declares the step's event, and no `always` transition has acted on it either. */
export function isUnknownAndIgnored(kind: ActorKind, before: ActorRecord | null, change: Change): boolean {
  const { isHandled, cause, record, messages } = change;
  if (isHandled !== false || cause === undefined || !record || before === null || messages !== undefined) return false;
  return !declaresEvent(kind, cause.event.type) && Buffer.compare(record.snapshot, before.snapshot) === 0;
}
