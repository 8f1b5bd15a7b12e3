/** Completes a tree that XState has restored with what XState knows nothing of: errors, references to actors, and timers. */
import type { AnyActorRef, AnyMachineSnapshot } from "xstate";
import { changedDelayOf, postponementMs } from "./changed-delays.js";
import type { Member } from "./durable-logic.js";
import { findMember, visitStored } from "./durable-persist.js";
import type { LiveTimer, TimerTable } from "./durable-timers.js";
import { toLiveSnapshot } from "./ended-children.js";
import { afterEventType, stateById } from "./fit.js";
import { endedReference } from "./references.js";
import { type EndedSnapshot, type Reviver, type StoredReference, toLiveError, unmark } from "./snapshot-codec.js";
import type { Stored, StoredAfter, StoredSnapshot } from "./stored-snapshot.js";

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
  visitStored(snapshot, (stored, path) => {
    for (const timer of stored.timers ?? []) {
      const source = findMember(root, path)?.ref;
      const target = timer.state === undefined ? findMember(root, timer.target)?.ref : source;
      if (source === undefined || target === undefined) throw new Error("a timer is addressed to a missing child");
      const event = timer.state === undefined ? timer.event : { type: afterEventType(timer) };
      const id = timer.state === undefined ? timer.id : event.type;
      const serial = timer.serial ?? root.tree.nextSerial();
      const live = { serial, source, target, event, id, dueAtMs: Math.ceil(timer.dueAtMs) };
      table.add(timer.state === undefined ? live : withPresentDelay(live, timer, stored));
    }
  });
}

function withPresentDelay(timer: LiveTimer, { state, after }: StoredAfter, stored: Stored): LiveTimer {
  // A child that has failed to restore has no machine.
  const { machine } = timer.source.getSnapshot() as Partial<AnyMachineSnapshot>;
  const node = machine && stateById(machine, state);
  const change = node && changedDelayOf(node, stored);
  if (change?.from !== after) return timer;
  const type = afterEventType({ state, after: change.to });
  const dueAtMs = Math.ceil(timer.dueAtMs + postponementMs(change));
  return { ...timer, event: { type }, id: type, dueAtMs, original: { after, dueAtMs: timer.dueAtMs } };
}
