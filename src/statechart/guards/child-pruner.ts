/**
 * Applies the rule of finished-children.ts to the machines of a `PlainActor`. Call `withoutSurplus` after each step of
 * each actor. Children are removed in batches, so up to `REMOVAL_BATCH` more may stay.
 *
 * A child counts as finished once its parent has processed its last event, so the transition for that event can still read
 * it from `children`.
 */
import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyEventObject,
  type AnyMachineSnapshot,
  isMachineSnapshot,
  type Snapshot,
} from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import { isPlausibleChild, type PruningParent, rememberRemoved } from "./child-id-patterns.js";
import {
  FINISHED_CHILDREN_KEPT,
  type FinishedChild,
  invokedIdsOf,
  objectsHeldBy,
  surplusChildren,
  withoutChildren,
} from "./finished-children.js";
import { portOf } from "../port.js";
import { standInForRemoved } from "./removed-children.js";

type Children = Readonly<Record<string, AnyActorRef | undefined>>;

/** A removal searches all contexts and rebuilds `children`, which takes several times as long as a spawn. */
export const REMOVAL_BATCH = 32;

/** Only a machine that has kept a finished child has one. */
const pruners = new WeakMap<AnyActorRef, ChildPruner>();
const endOrders = new WeakMap<AnyActorRef, number>();

/** Returns the snapshot after the actor's step, without the finished children that the rule removes. */
export function withoutSurplus(
  actor: AnyActorRef,
  event: AnyEventObject,
  before: Snapshot<unknown>,
  after: Snapshot<unknown>,
): Snapshot<unknown> {
  if (!isMachineSnapshot(after) || after.status !== "active") return after;
  const ended = endedChildOf(after.children as Children, event);
  if (ended !== undefined) prunerOf(actor, after).noteEnd(ended);
  const { children } = before as AnyMachineSnapshot;
  if (after.children === children) return after;
  return pruners.get(actor)?.prune(children as Children, after) ?? after;
}

function prunerOf(actor: AnyActorRef, { machine }: AnyMachineSnapshot): ChildPruner {
  const pruner = pruners.get(actor) ?? new ChildPruner(actor, machine);
  pruners.set(actor, pruner);
  return pruner;
}

class ChildPruner implements PruningParent {
  readonly logic: AnyActorLogic;
  hasPruned = false;
  readonly #actor: AnyActorRef;
  #endCount = 0;
  /** At least the number of finished children: the machine may have stopped some since they were last counted. */
  #finishedCount = 0;
  /** The next removal is due when the machine has more finished children than this. */
  #finishedMax = FINISHED_CHILDREN_KEPT + REMOVAL_BATCH;

  constructor(actor: AnyActorRef, logic: AnyActorLogic) {
    this.#actor = actor;
    this.logic = logic;
  }

  noteEnd(child: AnyActorRef): void {
    endOrders.set(child, ++this.#endCount);
    this.#finishedCount++;
    releaseInput(child);
  }

  prune(before: Children, after: AnyMachineSnapshot): AnyMachineSnapshot {
    if (this.#finishedCount <= this.#finishedMax || !hasSpawned(before, after)) return after; // FCH1
    const finished = finishedChildrenOf(after);
    const held = objectsHeldBy(this.#runningSnapshots(after), this.#delayedEvents());
    const unreferenced = finished.filter(({ ref }) => !held.has(ref)); // FCH2
    const surplus = surplusChildren(after, unreferenced, FINISHED_CHILDREN_KEPT);
    this.#finishedCount = finished.length - surplus.length;
    this.#finishedMax = Math.max(FINISHED_CHILDREN_KEPT, this.#finishedCount) + REMOVAL_BATCH;
    return surplus.length === 0 ? after : this.#remove(after, surplus);
  }

  #remove(snapshot: AnyMachineSnapshot, surplus: readonly FinishedChild[]): AnyMachineSnapshot {
    rememberRemoved(this, surplus);
    if (!this.hasPruned) standInForRemoved(this.#actor, snapshot.machine, (id, ids) => this.#standIn(id, ids)); // FCH3
    this.hasPruned = true;
    return withoutChildren(snapshot, surplus);
  }

  /** A misspelled id gets none, and so fails as in XState. */
  #standIn(id: string, presentIds: readonly string[]): AnyActorRef | undefined {
    return isPlausibleChild(this, id, presentIds) ? portOf(id, ignore) : undefined;
  }

  /** Those of the whole system. XState has not stored this actor's new snapshot yet. */
  #runningSnapshots(own: AnyMachineSnapshot): unknown[] {
    const snapshots: unknown[] = [];
    const actors = new Set([rootOf(this.#actor), this.#actor]);
    for (const actor of actors) {
      const snapshot: unknown = actor === this.#actor ? own : actor.getSnapshot();
      if (!isActive(snapshot)) continue;
      snapshots.push(snapshot);
      if (!isMachineSnapshot(snapshot)) continue;
      for (const child of Object.values(snapshot.children as Children)) if (child !== undefined) actors.add(child);
    }
    return snapshots;
  }

  #delayedEvents(): unknown[] {
    const scheduled = this.#actor.system.getSnapshot()["_scheduledEvents"];
    return Object.values(scheduled).map(({ event }) => event);
  }
}

/** XState keeps the input in the actor's options, and reads it only at the start. */
function releaseInput(child: AnyActorRef): void {
  const options = propertyOf(child, "options");
  if (propertyOf(options, "input") !== undefined) Reflect.set(options as object, "input", undefined);
}

/** Returns the child whose end the event reports. XState's events for a result and for an error have `actorId`. */
function endedChildOf(children: Children, event: AnyEventObject): AnyActorRef | undefined {
  const id = propertyOf(event, "actorId");
  const child = typeof id === "string" && Object.hasOwn(children, id) ? children[id] : undefined;
  return child === undefined || endOrders.has(child) || isActive(child.getSnapshot()) ? undefined : child;
}

function finishedChildrenOf({ children }: AnyMachineSnapshot): FinishedChild[] {
  const finished: FinishedChild[] = [];
  for (const ref of Object.values(children as Children)) {
    const endOrder = ref && endOrders.get(ref);
    if (ref !== undefined && endOrder !== undefined) finished.push({ ref, endOrder });
  }
  return finished;
}

function hasSpawned(before: Children, after: AnyMachineSnapshot): boolean {
  const children = after.children as Children;
  const invoked = invokedIdsOf(after);
  return Object.keys(children).some((id) => children[id] !== before[id] && !invoked.has(id));
}

function rootOf(actor: AnyActorRef): AnyActorRef {
  const parent = actor["_parent"];
  return parent === undefined ? actor : rootOf(parent);
}

function isActive(snapshot: unknown): boolean {
  return propertyOf(snapshot, "status") === "active";
}

function ignore(): void {}
