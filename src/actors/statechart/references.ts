/**
 * The references to the actors of a durable actor's tree. Inside a step they work as in XState. Outside one they show
 * only what is committed, and keep working after their tree has been replaced.
 */
import {
  type AnyActor,
  type AnyActorRef,
  type AnyEventObject,
  createEmptyActor,
  type Subscription,
  toObserver,
} from "xstate";
import { isPlainPrototype } from "../../base/realms.js";
import { mapItems } from "../../base/sparse-arrays.js";
import { aliases, Member, members, trim, trimmedOf } from "./durable-logic.js";
import { findMember, optionsOf } from "./durable-persist.js";
import { type AnySnapshot, Handle, type Listener } from "./handle.js";
import { copyWith } from "../../statechart/plain-context.js";
import type { ActorPath } from "./snapshot-codec.js";
import type { ListingSystem } from "../../statechart/guards/system-ids.js";

/** Replaces the methods of a new actor through which the user's code sees it. */
export function exposeActor(member: Member): void {
  const { tree, handle, path } = member;
  const ref = member.ref as AnyActor;
  const [send, getSnapshot] = [ref.send.bind(ref), ref.getSnapshot.bind(ref) as () => AnySnapshot];
  ref.send = (event: AnyEventObject) => {
    if (!tree.isIdle) send(event);
    else if ((handle.snapshot?.status ?? "active") === "active") tree.post(path, event);
  };
  ref.getSnapshot = () => (tree.isIdle ? handle.snapshot : undefined) ?? trimmedOf(member, getSnapshot());
  ref.on = (type, receive) => onceCommitted(member, () => handle.on({ type, receive: receive as Listener["receive"] }));
  exposeObservers(member, ref);
}

function exposeObservers(member: Member, ref: AnyActor): void {
  const { tree, handle } = member;
  const subscribe = ref.subscribe.bind(ref);
  subscribe({
    // An observer may subscribe until the step is committed, so only the commit can tell whether there is one.
    next: (snapshot: AnySnapshot) => tree.isStepping && tree.effect({ type: "notify", handle, snapshot }),
    complete: () => tree.notify(() => handle.end((observer) => observer.complete?.())),
    error: (thrown) => {
      if (member.parent === undefined) tree.fail(thrown);
      else tree.notify(() => handle.end((observer) => observer.error?.(thrown)));
    },
  });
  // For `onSnapshot`, XState subscribes first thing in `start`. That observer is a part of the step.
  let isStarting = false;
  ref.subscribe = (...handlers: Parameters<typeof toObserver<AnySnapshot>>) => {
    const observer = toObserver(...handlers);
    if (!isStarting) return onceCommitted(member, () => handle.subscribe(observer));
    isStarting = false;
    return subscribe(observer);
  };
  if (optionsOf(ref).syncSnapshot !== true) return;
  const start = ref.start.bind(ref);
  ref.start = () => {
    isStarting = true;
    start();
    isStarting = false;
    return ref;
  };
}

/** A subscription that a step makes begins with the step's commit. */
function onceCommitted({ tree }: Member, begin: () => Subscription): Subscription {
  if (tree.isIdle) return begin();
  let subscription: Subscription | null | undefined;
  tree.notify(() => subscription === null || (subscription = begin()));
  return {
    unsubscribe: () => {
      subscription?.unsubscribe();
      subscription = null;
    },
  };
}

/** Outside a step, the system finds the actors that are running in the committed state. */
export function exposeSystem({ tree, ref }: Member): void {
  const system: ListingSystem = ref.system;
  const { get, getAll } = system;
  system.get = (id) => (tree.isIdle ? tree.publisher.registered().get(id as string) : (get(id) as unknown));
  if (getAll === undefined) return;
  system.getAll = () => (tree.isIdle ? Object.fromEntries(tree.publisher.registered()) : getAll());
}

/** Returns a reference to an actor that has ended and is no longer in the tree. */
export function endedReference(root: Member, path: ActorPath, snapshot: AnySnapshot, endOrder: number): AnyActorRef {
  const ref = Object.assign(createEmptyActor() as AnyActor, { id: path.at(-1) ?? "" });
  ref.stop();
  const handle = Object.assign(new Handle(), { snapshot, hasEnded: true });
  const member = new Member({ tree: root.tree, ref, parent: root, path, logic: ref.logic, type: "reducer", handle });
  Object.assign(member, { isStopped: true, endOrder });
  trim(member, snapshot);
  exposeActor(member);
  return ref;
}

/**
 * Returns the value with this tree's references in place of those from outside a step: the references of a tree that was
 * replaced, and the `self` of a running invocation.
 */
export function withOwnReferences<Value>(root: Member, value: Value): Value {
  return mapReferences(value, (member) =>
    member.tree.name === root.tree.name ? counterpart(root, member) : undefined,
  );
}

function counterpart(root: Member, { tree, ref, path, handle, endOrder }: Member): AnyActorRef {
  if (tree === root.tree) return ref;
  const found = findMember(root, path);
  const snapshot = handle.snapshot ?? (ref.getSnapshot() as AnySnapshot);
  const isActive = snapshot.status === "active";
  // After the actor has slept, only the path is left to go by.
  const isSame = isActive
    ? found?.handle === handle || tree.publisher !== root.tree.publisher
    : endOrder !== 0 && found?.endOrder === endOrder;
  if (found !== undefined && isSame) return found.ref;
  const ended = isActive ? ({ ...snapshot, status: "stopped" } as AnySnapshot) : snapshot;
  const standIn = endedReference(root, path, ended, 0);
  root.tree.watch(members.get(standIn) as Member);
  return standIn;
}

/** Replaces each reference for which `replace` returns another one. Only what contains such a reference is copied. */
function mapReferences<Value>(value: Value, replace: (member: Member) => AnyActorRef | undefined): Value {
  return copyWith(value, (part, mapPart) => {
    if (Array.isArray(part) || isPlainPrototype(Object.getPrototypeOf(part))) return mapFields(part, mapPart);
    const member = members.get(part) ?? aliases.get(part);
    return (member && replace(member)) ?? part;
  }) as Value;
}

function mapFields(value: object, map: (field: unknown) => unknown): object {
  let copy: object | undefined;
  for (const name of Object.keys(value)) {
    const field = (value as Record<string, unknown>)[name];
    const mapped = map(field);
    if (Object.is(mapped, field)) continue;
    copy ??= Array.isArray(value) ? mapItems(value, (item) => item) : { ...value };
    (copy as Record<string, unknown>)[name] = mapped;
  }
  return copy ?? value;
}
