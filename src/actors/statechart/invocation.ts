/**
 * Runs a promise, callback or observable of a durable actor. It runs as an XState actor of its own, outside the
 * actor's tree, where a placeholder stands for it. So it can start after a commit, and survives a discarded step.
 */
import {
  type AnyActor,
  type AnyActorLogic,
  type AnyActorRef,
  type AnyActorScope,
  type AnyEventObject,
  createActor,
  type Snapshot,
} from "xstate";
import { toError } from "../../base/mishaps.js";
import { type AbortCode, type AbortedPromise, abortPromise } from "../../statechart/abort.js";
import { withInvocationGuards } from "../../statechart/guards/guarded-invocation.js";
import { guardInspectorsOf, guardListenersOf, type ListenerOwner } from "../../statechart/guards/guarded-listeners.js";
import { surround } from "../../statechart/host.js";
import { asPlainData } from "../../statechart/plain-context.js";
import type { ListingSystem } from "../../statechart/guards/system-ids.js";
import { OWNER } from "../../statechart/guards/system-owner.js";
import { guardRelayOf, withType } from "../../statechart/guards/untyped-events.js";

/** What is needed to start an invocation, as often as necessary. */
export interface InvocationSpec {
  /** Unique among the timers and invocations of one durable actor. */
  readonly serial: number;
  readonly id: string;
  readonly logic: AnyActorLogic;
  /** The persisted snapshot, which holds the input. */
  readonly snapshot: Snapshot<unknown>;
  /** The system of the actor's tree. */
  readonly system: AnyActorRef["system"];
  /** Makes the tree accept the running actor and its parent as references to its own actors. */
  identify(self: object, parent: object): void;
  /** Calls the listeners of its placeholder. */
  emit(event: AnyEventObject): unknown;
}

/** What a running invocation tells its actor: an event for its parent, or its own new snapshot. */
export type InvocationReport =
  | { readonly type: "event"; readonly event: AnyEventObject }
  | { readonly type: "snapshot"; readonly snapshot: Snapshot<unknown> };

export interface InvocationOptions {
  /** Returned by `detailsOf` for the invocation's `self`. */
  readonly details: object;
  readonly node: object | undefined;
  /** The system of the actor's latest tree, which replaces that of the spec after a failed step. */
  system(): InvocationSpec["system"];
  report(report: InvocationReport): void;
  emit(event: AnyEventObject): unknown;
  /** Receives what the invocation throws while it is being stopped, and what its listeners throw. */
  complain(thrown: unknown): void;
}

export interface RunningInvocation {
  start(): void;
  send(event: AnyEventObject): void;
  /** No report follows. Returns the promise that it has aborted, if any. */
  stop(code: AbortCode): AbortedPromise | undefined;
}

const STOP = { type: "stop" };
const details = new WeakMap<object, object>();

/** Returns undefined unless `self` is that of a durable actor's invocation. */
export function detailsOf(self: object): object | undefined {
  return details.get(self);
}

export function createInvocation(spec: InvocationSpec, options: InvocationOptions): RunningInvocation {
  let isStopped = false;
  const parent = createActor(
    listener((event, scope) => {
      if (event === STOP) scope.stopChild(actor);
      else if (!isStopped && !isEndOf(spec.id, event)) options.report({ type: "event", event: withType(event) });
    }),
  );
  Object.assign(parent.system, {
    get: (id: string): unknown => options.system().get(id),
    getAll: () => (options.system() as ListingSystem).getAll?.(),
  });
  surround(parent.system, { node: options.node, isDurable: true });
  const actor: AnyActorRef = createActor(withInvocationGuards(spec.logic), {
    id: spec.id,
    parent,
    snapshot: { ...spec.snapshot },
  });
  details.set(actor, options.details);
  spec.identify(actor, parent);
  let last: unknown = actor.getSnapshot();
  const changed = (): void => {
    const snapshot = actor.getSnapshot() as Snapshot<unknown>;
    if (isStopped || snapshot === last) return;
    last = snapshot;
    options.report({
      type: "snapshot",
      snapshot: snapshot.status === "error" ? withReadableError(snapshot) : snapshot,
    });
  };
  const failed = (thrown: unknown): void => {
    last = undefined;
    if (isStopped) options.complain(thrown);
    else changed();
  };
  actor.subscribe({ next: changed, error: failed });
  const owner: ListenerOwner = { listenerFailed: (thrown) => options.complain(thrown) };
  Reflect.set(parent.system, OWNER, owner);
  guardListenersOf(actor as AnyActor);
  guardInspectorsOf(parent.system);
  guardRelayOf(parent.system);
  actor.on("*", (event: AnyEventObject) => isStopped || options.emit(event));
  parent.subscribe({ error: (thrown) => options.complain(thrown) });
  parent.start();
  return {
    start: () => actor.start(),
    send: (event) => {
      if ((actor.getSnapshot() as Snapshot<unknown>).status === "active") actor.send(event);
    },
    stop: (code) => {
      isStopped = true;
      const isActive = (actor.getSnapshot() as Snapshot<unknown>).status === "active";
      const aborted = isActive ? abortPromise(actor, code) : undefined;
      parent.send(STOP);
      return aborted;
    },
  };
}

/** The step copies the error. One that throws when it is read would fail that step, in place of reaching `onError`. */
function withReadableError(snapshot: Snapshot<unknown> & { readonly status: "error" }): Snapshot<unknown> {
  try {
    asPlainData(snapshot.error);
    return snapshot;
  } catch {
    return { ...snapshot, error: toError(snapshot.error) };
  }
}

function isEndOf(id: string, { type }: AnyEventObject): boolean {
  return type === `xstate.done.actor.${id}` || type === `xstate.error.actor.${id}`;
}

function listener(receive: (event: AnyEventObject, scope: AnyActorScope) => void): AnyActorLogic {
  return {
    getInitialSnapshot: () => ({ status: "active" }),
    getPersistedSnapshot: (snapshot: Snapshot<unknown>) => snapshot,
    transition: (snapshot: Snapshot<unknown>, event: AnyEventObject, scope) => {
      receive(event, scope);
      return snapshot;
    },
  };
}
