/**
 * Wraps the logic of every actor in a durable actor's tree, so that a step has no effect outside memory. Actions and
 * emitted events are collected, and a promise, callback or observable is replaced by a placeholder.
 */
import type {
  AnyActorLogic,
  AnyActorRef,
  AnyActorScope,
  AnyEventObject,
  AnyStateMachine,
  ExecutableActionObject,
  Snapshot,
} from "xstate";
import { WrongStateError } from "../errors.js";
import { isMachine } from "./describe.js";
import { stateById } from "./fit.js";
import type { InvocationSpec } from "./invocation.js";
import type { ActorPath } from "./snapshot-codec.js";
import type { StoredChild, StoredSnapshot } from "./stored-snapshot.js";

/** What is to be done once a step is committed. */
export type Effect =
  | { readonly type: "action"; readonly name: string; readonly run: () => unknown }
  | { readonly type: "emit"; readonly event: AnyEventObject }
  | { readonly type: "start"; readonly spec: InvocationSpec }
  | { readonly type: "send"; readonly serial: number; readonly event: AnyEventObject }
  | { readonly type: "stop"; readonly serial: number };

/** The tree to which the wrapped logic reports. */
export interface Tree {
  /** The same for every activation of one durable actor. */
  readonly name: string;
  /** Whether the actor is to handle the event now. */
  admits(member: Member, event: AnyEventObject): boolean;
  /** Runs XState code that may create actors or take microsteps. */
  inspecting<Result>(work: () => Result): Result;
  effect(effect: Effect): void;
  message(message: unknown): void;
  nextSerial(): number;
  /** Fails the step, even if a parent handles the error. */
  fail(thrown: unknown): void;
}

/** One XState actor in a durable actor's tree. */
export interface Member {
  readonly tree: Tree;
  readonly ref: AnyActorRef;
  readonly parent: Member | undefined;
  readonly path: ActorPath;
  /** As the user wrote it. */
  readonly logic: AnyActorLogic;
  readonly type: "machine" | "invocation" | "reducer";
  /** Of an invocation. */
  serial: number;
  isStopped: boolean;
  scope: AnyActorScope | undefined;
}

type AnySnapshot = Snapshot<unknown>;
type Resolver = (args: ExecutableActionObject["info"], params: unknown) => unknown;

/** XState's own actions that change only the tree. */
const INTERNAL_ACTIONS: ReadonlySet<string> = new Set(
  ["raise", "cancel", "sendTo", "spawnChild", "stopChild", "emit"].map((name) => `xstate.${name}`),
);

export const members = new WeakMap<object, Member>();
const wrappers = new WeakMap<AnyActorLogic, { readonly type: Member["type"]; readonly logic: AnyActorLogic }>();
const resolvers = new WeakMap<object, Resolver>();
const updates = new WeakMap<object, AnySnapshot>();

/** Returns an action that runs inside the step. What `resolve` returns is among the step's messages. */
export function messageAction(name: string, resolve: Resolver): () => void {
  const action = (): void => {
    throw new WrongStateError(`${name} works only as an action of a durable actor's machine`);
  };
  resolvers.set(action, resolve);
  return Object.defineProperty(action, "name", { value: name });
}

/** Returns the event that gives a placeholder the snapshot of its running invocation. */
export function updateEvent(snapshot: AnySnapshot): AnyEventObject {
  const event = { type: "xstate.invocation.update" };
  updates.set(event, snapshot);
  return event;
}

export function wrapLogic(inner: AnyActorLogic): { readonly type: Member["type"]; readonly logic: AnyActorLogic } {
  let wrapper = wrappers.get(inner);
  if (wrapper === undefined) {
    const type = isMachine(inner) ? "machine" : inner.start === undefined ? "reducer" : "invocation";
    const overrides = type === "invocation" ? placeholderOf(inner) : steppedLogicOf(inner);
    wrapper = { type, logic: Object.assign(Object.create(inner) as AnyActorLogic, overrides) };
    wrappers.set(inner, wrapper);
  }
  return wrapper;
}

function memberOf(scope: AnyActorScope): Member {
  return members.get(scope.self) as Member;
}

function steppedLogicOf(inner: AnyActorLogic): Partial<AnyActorLogic> {
  const restore = isMachine(inner) ? machineRestorer(inner) : inner.restoreSnapshot?.bind(inner);
  return {
    getInitialSnapshot: (scope, input) => inner.getInitialSnapshot(collectingScope(scope), input),
    transition: (snapshot: AnySnapshot, event: AnyEventObject, scope) => {
      const member = memberOf(scope);
      if (!member.tree.admits(member, event)) return snapshot;
      return member.tree.inspecting(() => inner.transition(snapshot, event, member.scope ?? collectingScope(scope)));
    },
    restoreSnapshot: (stored, scope) => guarded(scope, () => restore?.(stored, scope) ?? stored),
  };
}

/** XState turns an error in `restoreSnapshot` into a failed child, which its parent never hears of. */
function guarded(scope: AnyActorScope, restore: () => unknown): unknown {
  try {
    return restore();
  } catch (thrown) {
    memberOf(scope).tree.fail(thrown);
    throw thrown;
  }
}

function machineRestorer(machine: AnyStateMachine): (stored: AnySnapshot, scope: AnyActorScope) => unknown {
  return (persisted, scope) => {
    const stored = persisted as unknown as StoredSnapshot & AnySnapshot;
    const { status, context, output, error } = stored;
    const history = Object.entries(stored.historyValue ?? {}).filter(([id]) => stateById(machine, id) !== undefined);
    const children: Readonly<Record<string, StoredChild>> = stored.children ?? {};
    const historyValue = Object.fromEntries(
      history.map(([id, states]) => [id, states.map((state) => stateById(machine, state.id))]),
    );
    // A child that has ended may be in a state that no longer exists.
    const value = status === "active" || hasValue(machine, stored) ? stored.value : {};
    // The context is added afterwards, so that XState does not search users' data for its own markers.
    const bare = { status, value, output, error, children, context: {} };
    return { ...(machine.restoreSnapshot(bare as AnySnapshot, scope) as object), context, historyValue };
  };
}

function hasValue(machine: AnyStateMachine, { value }: StoredSnapshot): boolean {
  try {
    machine.resolveState({ value, context: {} });
    return true;
  } catch {
    return false;
  }
}

function collectingScope(scope: AnyActorScope): AnyActorScope {
  const member = memberOf(scope);
  const { tree } = member;
  member.scope = {
    ...scope,
    id: member.ref.id,
    // XState still decides when an action is due, so effects are collected in the order in which it would run them.
    actionExecutor: (action) =>
      scope.actionExecutor(
        INTERNAL_ACTIONS.has(action.type) ? action : { ...action, exec: () => collect(tree, action) },
      ),
    emit: (event: AnyEventObject) => {
      if (member.parent === undefined) tree.effect({ type: "emit", event });
      tree.effect({ type: "action", name: "emit", run: () => scope.emit(event) });
    },
    stopChild: (child) => {
      const stopped = members.get(child);
      if (stopped?.isStopped === true) return;
      scope.stopChild(child);
      if (stopped !== undefined) stopped.isStopped = true;
    },
  };
  return member.scope;
}

function collect(tree: Tree, { type, exec, info, params }: ExecutableActionObject): void {
  if (exec === undefined) return;
  const resolve = resolvers.get(exec);
  if (resolve === undefined) tree.effect({ type: "action", name: type, run: () => exec(info, params) });
  else tree.message(resolve(info, params));
}

function placeholderOf(inner: AnyActorLogic): Partial<AnyActorLogic> {
  return {
    getInitialSnapshot: (scope, input) => {
      const member = memberOf(scope);
      member.serial = member.tree.nextSerial();
      return inner.getInitialSnapshot(scope, input);
    },
    restoreSnapshot: (persisted, scope) => {
      const { serial, ...stored } = persisted as AnySnapshot & { readonly serial?: number };
      const member = memberOf(scope);
      member.serial = serial ?? member.tree.nextSerial();
      return guarded(scope, () => inner.restoreSnapshot?.(stored, scope) ?? stored);
    },
    start: (live: AnySnapshot, scope) => {
      const { tree, serial, ref } = memberOf(scope);
      const spec = {
        serial,
        id: ref.id,
        logic: inner,
        system: scope.system,
        snapshot: inner.getPersistedSnapshot(live),
      };
      tree.effect({ type: "start", spec });
    },
    transition: (snapshot: AnySnapshot, event: AnyEventObject, scope) => {
      const member = memberOf(scope);
      const { tree, serial } = member;
      if (!tree.admits(member, event)) return snapshot;
      const update = updates.get(event);
      if (update !== undefined) return update;
      const isStop = event.type === "xstate.stop";
      tree.effect(isStop ? { type: "stop", serial } : { type: "send", serial, event });
      return isStop ? { ...snapshot, status: "stopped" } : snapshot;
    },
  };
}
