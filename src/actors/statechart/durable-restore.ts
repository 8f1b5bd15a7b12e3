/** Completes a tree that XState has restored with what XState knows nothing of: errors, references to actors, and timers. */
import type { AnyActorRef } from "xstate";
import type { Member } from "./durable-logic.js";
import { findMember, visitStored } from "./durable-persist.js";
import type { TimerTable } from "./durable-timers.js";
import { toLiveSnapshot } from "./ended-children.js";
import { afterEventType } from "./fit.js";
import { endedReference } from "./references.js";
import { type EndedSnapshot, type Reviver, type StoredReference, toLiveError, unmark } from "./snapshot-codec.js";
import type { StoredSnapshot } from "./stored-snapshot.js";

/** The live snapshots share their contexts with the stored form. Other fields are copied to them. */
export function reviveMarkers(root: Member, snapshot: StoredSnapshot<unknown>): void {
  const reviver = reviverOf(root);
  const seen = new Set<object>();
  visitStored(snapshot, (stored, path) => {
    const live = findMember(root, path)?.ref.getSnapshot() as Record<string, unknown> | undefined;
    for (const field of ["context", "input", "output", "error"]) {
      if (live?.[field] !== undefined) live[field] = unmark(live[field], reviver, seen);
    }
    if (stored.timers !== undefined) unmark(stored.timers, reviver, seen);
  });
}

function reviverOf(root: Member): Reviver {
  /** References to one stopped actor stay equal. */
  const ended = new Map<number, AnyActorRef>();
  const reference = ({ path, isStopped, endOrder = 0, snapshot }: StoredReference): AnyActorRef => {
    const found = isStopped ? ended.get(endOrder) : findMember(root, path)?.ref;
    if (found !== undefined) return found;
    const last = unmark(snapshot ?? { status: "stopped" }, reviver) as EndedSnapshot;
    const ref = endedReference(root, path, toLiveSnapshot(last), endOrder);
    if (endOrder !== 0) ended.set(endOrder, ref);
    return ref;
  };
  const reviver: Reviver = { reference, error: toLiveError };
  return reviver;
}

export function restoreTimers(root: Member, snapshot: StoredSnapshot<unknown>, table: TimerTable): void {
  visitStored(snapshot, ({ timers = [] }, path) => {
    for (const timer of timers) {
      const source = findMember(root, path)?.ref;
      const target = timer.state === undefined ? findMember(root, timer.target)?.ref : source;
      if (source === undefined || target === undefined) throw new Error("a timer is addressed to a missing child");
      const event = timer.state === undefined ? timer.event : { type: afterEventType(timer) };
      const id = timer.state === undefined ? timer.id : event.type;
      const serial = timer.serial ?? root.tree.nextSerial();
      table.add({ serial, source, target, event, id, dueAtMs: Math.ceil(timer.dueAtMs) });
    }
  });
}
