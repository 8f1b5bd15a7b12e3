/**
 * Decides what is left of a child after the step in which it ended. The live tree is trimmed to what is stored, so later
 * steps see the same whether or not the actor was loaded again in between.
 *
 * A child keeps those of its results that can be stored. As in XState, the machine can read them from its `children`,
 * so those are pruned late: by the rule of all machines (finished-children.ts), and when the snapshot needs the room.
 */
import { type AnyActorRef, type AnyMachineSnapshot, matchesState, type StateValue } from "xstate";
import { rememberRemoved } from "../../statechart/guards/child-id-patterns.js";
import {
  FINISHED_CHILDREN_KEPT,
  objectsHeldBy,
  surplusChildren,
  withoutChildren,
} from "../../statechart/guards/finished-children.js";
import { aliases, type Member, members, trim } from "./durable-logic.js";
import { isAttached, isInvoked, isRunning, statusOf } from "./durable-persist.js";
import type { LiveTimer } from "./durable-timers.js";
import type { AnySnapshot } from "./handle.js";
import { type EndedSnapshot, type Locate, storedBytesOf, type StoredReference } from "./snapshot-codec.js";
import { definedFields } from "./undefined-fields.js";

type Fields = Readonly<Record<string, unknown>>;

export interface EndedLimits {
  /** The limit for the whole snapshot. */
  readonly bytesMax: number;
  /** How many finished children without a reference a machine keeps, if the kind says so. */
  readonly finishedChildrenMax: number | undefined;
}

export interface Pruning {
  /** @default all running machines */
  readonly parents?: Iterable<Member>;
  readonly childrenMax: number;
  /** Children that are neither pruned nor counted. */
  readonly spared?: ReadonlySet<Member>;
  /** Whether the children that stay lose their large results. */
  readonly isTrimming: boolean;
}

/** Tried in this order until a snapshot fits its limit. */
export const PRUNINGS_WHEN_FULL: readonly Pruning[] = [
  ...[64, 32, 16].map((childrenMax) => ({ childrenMax, isTrimming: false })),
  ...[16, 0].map((childrenMax) => ({ childrenMax, isTrimming: true })),
];

const RESULTS = ["context", "output", "error"] as const;
/** A result that the machine has no reference to may take this part of the snapshot's limit. */
const UNREFERENCED_SHARE = 1 / 256;

/** Completes the end of a child that is no longer running. Returns its last snapshot, with all its results. */
export function endChild(member: Member, { bytesMax }: EndedLimits, locate: Locate): AnySnapshot {
  const { ref, tree } = member;
  // XState leaves the children of a failed machine running.
  if (statusOf(ref) === "active" && !member.isStopped) ref.send({ type: "xstate.stop" });
  const live = ref.getSnapshot() as AnySnapshot;
  const last = live.status === "active" ? ({ ...live, status: "stopped" } as AnySnapshot) : live;
  member.endOrder ||= tree.nextSerial();
  trim(member, { ...last, ...("input" in last && { input: undefined }), ...("children" in last && { children: {} }) });
  trimResults(member, bytesMax, locate);
  return last;
}

/** The latest value of an observable is a result too, which the machine has seen in `onSnapshot`. */
export function trimObservable(member: Member, { bytesMax }: EndedLimits, locate: Locate): void {
  if ("_subscription" in (member.ref.getSnapshot() as object)) trimResults(member, bytesMax, locate);
}

function trimResults(member: Member, bytesMax: number, locate: Locate): void {
  let snapshot = member.ref.getSnapshot() as Fields;
  member.resultBytes = 0;
  for (const name of RESULTS) {
    const bytes = snapshot[name] === undefined ? 0 : storedBytesOf(snapshot[name], locate);
    if (bytes <= bytesMax) member.resultBytes = Math.max(member.resultBytes, bytes);
    else snapshot = { ...snapshot, [name]: name === "context" && "value" in snapshot ? {} : undefined };
  }
  trim(member, snapshot);
}

/** Trims or removes the finished children that nothing refers to. `running` are all running actors of the tree. */
export function pruneFinished(
  running: readonly Member[],
  timers: readonly LiveTimer[],
  { parents = running, childrenMax, spared, isTrimming }: Pruning,
  { bytesMax }: EndedLimits,
  locate: Locate,
): void {
  const smallBytes = isTrimming ? Math.max(16, bytesMax * UNREFERENCED_SHARE) : Infinity;
  let referenced: ReadonlySet<Member> | undefined;
  for (const parent of parents) {
    const finished = finishedChildrenOf(parent);
    if (finished.length <= childrenMax && finished.every((each) => each.resultBytes <= smallBytes)) continue;
    const kept = (referenced ??= referencedBy(running, timers));
    const loose = finished.filter((member) => !kept.has(member) && spared?.has(member) !== true);
    for (const member of loose) if (member.resultBytes > smallBytes) trimResults(member, smallBytes, locate);
    const surplus = surplusChildren(parent.ref.getSnapshot() as AnyMachineSnapshot, loose, childrenMax);
    if (surplus.length > 0) removeChildren(parent, surplus);
  }
}

/** The pruning after a step that has created these children. By default only a `spawn` causes one (FCH1). */
export function pruningAfter(created: readonly Member[], { finishedChildrenMax }: EndedLimits): Pruning {
  if (finishedChildrenMax !== undefined) return { childrenMax: finishedChildrenMax, isTrimming: true };
  const spawned = created.filter((member) => isRunning(member.parent) && !isInvoked(member));
  const parents = new Set(spawned.map(({ parent }) => parent as Member));
  return { parents, childrenMax: FINISHED_CHILDREN_KEPT, spared: new Set(spawned), isTrimming: false };
}

function finishedChildrenOf({ type, ref }: Member): Member[] {
  if (type !== "machine") return [];
  const finished: Member[] = [];
  for (const child of Object.values<AnyActorRef | undefined>((ref.getSnapshot() as AnyMachineSnapshot).children)) {
    const member = child && members.get(child);
    if (member !== undefined && member.endOrder !== 0) finished.push(member);
  }
  return finished;
}

function referencedBy(running: readonly Member[], timers: readonly LiveTimer[]): ReadonlySet<Member> {
  const snapshots = running.map(({ ref }): unknown => ref.getSnapshot());
  const delayedEvents = timers.map(({ event }) => event);
  const held = objectsHeldBy(snapshots, delayedEvents);
  return new Set([...held].flatMap((object) => members.get(object) ?? aliases.get(object) ?? []));
}

function removeChildren(parent: Member, removed: readonly Member[]): void {
  trim(parent, withoutChildren(parent.ref.getSnapshot() as AnyMachineSnapshot, removed));
  rememberRemoved(parent, removed);
  parent.hasPruned = true;
}

/** Returns how a reference to this actor is stored. One that has left the tree takes its last snapshot along. */
export function referenceTo(member: Member): StoredReference {
  const { path, endOrder, ref } = member;
  const isStopped = member.isStopped || !isAttached(member);
  if (!isStopped) return { path, isStopped };
  const { status, value, context, output, error, tags } = ref.getSnapshot() as AnyMachineSnapshot;
  if (endOrder === 0)
    return { path, isStopped, ...((status === "done" || status === "error") && { snapshot: { status } }) };
  const tagList = tags instanceof Set && tags.size > 0 ? [...tags] : undefined;
  const snapshot = definedFields({ status, value, context, output, error, tags: tagList }) as EndedSnapshot;
  return { path, isStopped, endOrder, snapshot };
}

/** Leaves only the status `stopped` of a child that has left the tree, for a snapshot that is otherwise too large. */
export function forgetResults(member: Member): void {
  member.endOrder = 0;
  trim(member, toLiveSnapshot({ status: "stopped" }));
}

/** The machine of a child that has left the tree is no longer known, so this snapshot only imitates a machine's. */
export function toLiveSnapshot({ tags: tagList, ...fields }: EndedSnapshot): AnySnapshot {
  const snapshot = { output: undefined, error: undefined, ...fields };
  const { value } = fields;
  if (value === undefined) return snapshot as AnySnapshot;
  const tags = new Set(tagList);
  const methods = {
    matches: (state: StateValue) => matchesState(state, value),
    hasTag: (tag: string) => tags.has(tag),
    can: () => false,
    getMeta: () => ({}),
  };
  return { ...snapshot, tags, children: {}, historyValue: {}, ...methods } as AnySnapshot;
}
