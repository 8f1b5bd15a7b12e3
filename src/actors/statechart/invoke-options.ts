/**
 * Gives stored children the `systemId` and `onSnapshot` that their `invoke` declares now. XState applies both only when
 * it creates a child, and restores a child with the options that were stored.
 */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import { isMachine } from "../../statechart/describe.js";
import { activeNodes } from "./fit.js";
import { childLogic, isListedSource, type ListedActors, ownMisfitOf } from "./listed-actors.js";
import type { Stored, StoredChild } from "./stored-snapshot.js";

/**
 * Returns a snapshot that fits the machine with the declared options. If two children would then share a `systemId`, it
 * returns the snapshot unchanged, because XState could not restore it.
 *
 * @param isUpgrade Whether to drop a `systemId` that the `invoke` does not declare. Under the same version of the
 * machine, that is a child which was spawned in place of the invoked one.
 */
export function withInvokeOptions(
  machine: AnyStateMachine,
  stored: Stored,
  isUpgrade: boolean,
  shared: ListedActors,
): Stored {
  if (stored.children === undefined) return stored;
  const updated = updateMachine(machine, stored, isUpgrade, shared);
  const ids = systemIdsOf(updated);
  return new Set(ids).size === ids.length ? updated : stored;
}

function updateMachine(machine: AnyStateMachine, stored: Stored, isUpgrade: boolean, shared: ListedActors): Stored {
  if (stored.children === undefined || stored.status !== "active") return stored;
  const invokes = activeNodes(machine.root, stored.value).flatMap((node) => node.invoke);
  const children = Object.entries(stored.children).map(([id, child]): [string, StoredChild] => {
    if (!isActive(child)) return [id, child];
    const logic = childLogic(machine, child.src, shared);
    const own = child.snapshot as Stored;
    // The restore reports a listed child that does not fit.
    const fits = isMachine(logic) && (!isListedSource(child.src) || ownMisfitOf(logic, own) === null);
    const snapshot = fits ? updateMachine(logic, own, isUpgrade, shared) : own;
    const invoke = invokes.findLast((each) => each.id === id && each.src === child.src);
    return [id, { ...(invoke === undefined ? child : updateChild(child, invoke, isUpgrade)), snapshot }];
  });
  return { ...stored, children: Object.fromEntries(children) };
}

function updateChild(child: StoredChild, invoke: AnyStateNode["invoke"][number], isUpgrade: boolean): StoredChild {
  const { systemId: storedId, ...rest } = child;
  const systemId = invoke.systemId ?? (isUpgrade ? undefined : storedId);
  return {
    ...rest,
    ...(systemId !== undefined && { systemId }),
    ...(invoke.onSnapshot !== undefined && { syncSnapshot: true }),
  };
}

function systemIdsOf({ children = {} }: Stored): string[] {
  return Object.values(children).flatMap(({ systemId, snapshot }) => [
    ...(systemId === undefined ? [] : [systemId]),
    ...systemIdsOf(snapshot as Stored),
  ]);
}

/** Whether a stored child is still running. */
export function isActive({ snapshot }: StoredChild): boolean {
  return propertyOf(snapshot, "status") === "active";
}
