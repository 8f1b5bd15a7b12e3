/** Restores one machine of a durable actor's tree, and with it the machine's children. */
import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyActorScope,
  type AnyMachineSnapshot,
  createActor,
  isMachineSnapshot,
  type Snapshot,
} from "xstate";
import { copyAssignedConstants } from "../../statechart/guards/assigned-constants.js";
import { catchAsyncSlips } from "../../statechart/guards/async-slips.js";
import { isMachine } from "../../statechart/describe.js";
import { stateById } from "./fit.js";
import { isListedSource, type ListedActors, listedLogic, ownMisfitOf } from "./listed-actors.js";
import type { StoredChild, StoredSnapshot } from "./stored-snapshot.js";

type Stored = StoredSnapshot<unknown> & { readonly error?: unknown };

/** `logic` is a machine, or logic that wraps one. @throws if the snapshot does not fit */
export function restoreMachine(
  logic: AnyActorLogic,
  stored: Stored,
  scope: AnyActorScope,
  listed: () => ListedActors,
): AnyMachineSnapshot {
  const { status, context, output, error } = stored;
  const all = Object.entries(stored.children ?? {});
  const children = Object.fromEntries(all.filter(([, { src }]) => !isListedSource(src)));
  // A child that has ended may be in a state that no longer exists.
  const value = status === "active" || hasValue(logic, stored, scope) ? stored.value : {};
  // The context is added afterwards, so that XState does not search users' data for its own markers.
  const bare = { status, value, output, error, children, context: {} };
  const isWrapped = !isMachine(logic);
  const restored = restoreWith(logic, isWrapped ? { ...stored, ...bare, context, historyValue: {} } : bare, scope);
  copyAssignedConstants(restored.machine);
  catchAsyncSlips(restored.machine);
  const { src, id } = scope.self;
  if (status === "active" && (isWrapped || (typeof src === "string" && isListedSource(src)))) {
    const misfit = ownMisfitOf(restored.machine, stored);
    if (misfit !== null) throw new Error(`in the child ${id}, ${misfit}`);
  }
  const refs = all.map(([key, child]) => [
    key,
    isListedSource(child.src) ? restoreListed(key, child, scope, listed()) : (restored.children[key] as unknown),
  ]);
  return {
    ...restored,
    context: (isWrapped ? restored.context : context) as unknown,
    historyValue: historyOf(restored, stored),
    children: Object.fromEntries(refs),
  } as AnyMachineSnapshot;
}

function restoreWith(logic: AnyActorLogic, stored: object, scope: AnyActorScope): AnyMachineSnapshot {
  const restored: unknown = logic.restoreSnapshot?.(stored as Snapshot<unknown>, scope);
  if (isMachineSnapshot(restored)) return restored;
  throw new Error(`in the child ${scope.self.id}, a machine was replaced by other logic`);
}

function hasValue(logic: AnyActorLogic, stored: Stored, scope: AnyActorScope): boolean {
  try {
    restoreWith(logic, { ...stored, children: {}, context: {} }, scope);
    return true;
  } catch {
    return false;
  }
}

function historyOf({ machine }: AnyMachineSnapshot, { historyValue = {} }: Stored): object {
  const history = Object.entries(historyValue).filter(([id]) => stateById(machine, id) !== undefined);
  return Object.fromEntries(history.map(([id, states]) => [id, states.map((state) => stateById(machine, state.id))]));
}

function restoreListed(id: string, child: StoredChild, scope: AnyActorScope, listed: ListedActors): AnyActorRef {
  const { src, snapshot, systemId, syncSnapshot } = child;
  const logic = listedLogic(id, src, listed);
  if (!isMachine(logic) && logic.start !== undefined && "value" in snapshot && !("serial" in snapshot)) {
    throw new Error(`in the child ${id}, a machine was replaced by other logic`);
  }
  return createActor(logic, { id, parent: scope.self, src, snapshot, systemId, syncSnapshot } as never);
}
