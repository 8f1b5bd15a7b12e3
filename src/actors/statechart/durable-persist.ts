/** Reads a live tree into its stored form, and lists what a stored form waits for. */
import type { AnyActorRef, AnyMachineSnapshot, AnyStateNode, Snapshot } from "xstate";
import { isMachine } from "../../statechart/describe.js";
import { isOvertaken } from "./changed-delays.js";
import { type Member, members } from "./durable-logic.js";
import type { LiveTimer } from "./durable-timers.js";
import { activeNodes, afterEventType } from "./fit.js";
import type { ActorPath } from "./snapshot-codec.js";
import { StepFailure } from "./step-failure.js";
import type { Stored, StoredChild, StoredTimer } from "./stored-snapshot.js";
import { definedFields } from "./undefined-fields.js";

export interface TimerEntry {
  readonly serial: number;
  readonly dueAtMs: number;
  /** The time in the snapshot, if the delay has changed since. */
  readonly storedAtMs?: number;
  /** The type of its event. */
  readonly type: string;
  readonly path: ActorPath;
}

export interface InvocationEntry {
  readonly serial: number;
  readonly src: string;
  readonly path: ActorPath;
}

/** The name that the user gave: the id, or the source if XState has generated the id from the state's path. */
export function invocationName({ src, path }: InvocationEntry): string {
  const id = path.at(-1) ?? "";
  return /^(?:\d+\.|spawn:)/.test(id) && !src.startsWith("xstate.") ? src : id;
}

export interface Pending {
  /** In the order in which they fire. */
  readonly timers: readonly TimerEntry[];
  readonly invocations: readonly InvocationEntry[];
}

export function statusOf(ref: AnyActorRef): Snapshot<unknown>["status"] {
  return (ref.getSnapshot() as Snapshot<unknown>).status;
}

/** Returns a child of an active machine. The children of a machine that has ended count as stopped. */
function childOf(parent: Member, id: string): Member | undefined {
  if (parent.type !== "machine") return undefined;
  const { status, children } = parent.ref.getSnapshot() as AnyMachineSnapshot;
  const child = (children as Readonly<Record<string, AnyActorRef | undefined>> | undefined)?.[id];
  return status === "active" && child !== undefined ? members.get(child) : undefined;
}

export function findMember(root: Member | undefined, path: ActorPath): Member | undefined {
  let member = root;
  for (const id of path) member &&= childOf(member, id);
  return member;
}

/** Whether the actor can be reached from the top machine, and so is stored. */
export function isAttached(member: Member): boolean {
  const { parent, ref } = member;
  return parent === undefined || (childOf(parent, ref.id) === member && isAttached(parent));
}

export function isRunning(member: Member | undefined): boolean {
  return member !== undefined && statusOf(member.ref) === "active" && isAttached(member);
}

/** Whether an active state of its parent invokes a child with this id. */
export function isInvoked({ parent, ref }: Member): boolean {
  const { machine, value } = (parent as Member).ref.getSnapshot() as AnyMachineSnapshot;
  return activeNodes(machine.root, value).some(({ invoke }) => invoke.some(({ id }) => id === ref.id));
}

/** @throws StepFailure for a child that could not be restored */
export function persistMachine(member: Member, timers: readonly LiveTimer[]): Stored {
  const snapshot = member.ref.getSnapshot() as AnyMachineSnapshot;
  const { status, value, context, output, error } = snapshot;
  if (status !== "active") return definedFields({ status, value, context, output, error }) as Stored;
  const nodes = activeNodes(snapshot.machine.root, value);
  const own = timers.filter(({ source }) => source === member.ref);
  const stored = {
    status,
    value,
    context,
    historyValue: persistHistory(snapshot),
    children: persistChildren(snapshot, timers),
    timers: own.length === 0 ? undefined : own.map((timer) => persistTimer(timer, nodes, own)),
    settled: settledOf(nodes, own, snapshot),
    hasPruned: member.hasPruned || undefined,
  };
  return definedFields(stored) as Stored;
}

function persistHistory({ historyValue }: AnyMachineSnapshot): Stored["historyValue"] {
  const entries = Object.entries(historyValue);
  if (entries.length === 0) return undefined;
  return Object.fromEntries(entries.map(([history, nodes]) => [history, nodes.map(({ id }) => ({ id }))]));
}

function persistChildren({ children }: AnyMachineSnapshot, timers: readonly LiveTimer[]): Stored["children"] {
  const entries = Object.entries<AnyActorRef | undefined>(children);
  if (entries.length === 0) return undefined;
  return Object.fromEntries(entries.map(([id, child]) => [id, persistChild(id, child, timers)]));
}

function persistChild(id: string, child: AnyActorRef | undefined, timers: readonly LiveTimer[]): StoredChild {
  const member = child && members.get(child);
  if (member === undefined) throw notStorable(`the child ${id} has a source that is not among the machine's actors`);
  const { src } = member.ref;
  if (typeof src !== "string") {
    throw notStorable(
      `the child ${id} was spawned from inline logic that is not listed; keep the logic in a constant, and add it to ` +
        "setup({ actors: { name: logic } }) or to actorKind(name, machine, { actors: { name: logic } })",
    );
  }
  if (id !== member.ref.id) throw notStorable(`a child that runs ${src} has no id; give spawnChild an id`);
  const { systemId, syncSnapshot } = optionsOf(member.ref);
  const isActive = statusOf(member.ref) === "active";
  const snapshot = member.type === "machine" ? persistMachine(member, timers) : persistLeaf(member);
  return {
    src,
    snapshot: member.type === "machine" && !isMachine(member.logic) ? asWrapped(member, snapshot) : snapshot,
    ...(isActive && systemId !== undefined && { systemId }),
    ...(syncSnapshot === true && { syncSnapshot }),
    ...(member.endOrder !== 0 && { endOrder: member.endOrder }),
  };
}

/**
 * Adds the fields that the wrapper of a machine persists. By its `serial`, a restore tells such a child from a machine
 * that a deploy has replaced by other logic.
 */
function asWrapped({ logic, ref, serial }: Member, stored: object): object {
  const own = logic.getPersistedSnapshot({ ...(ref.getSnapshot() as AnyMachineSnapshot), children: {}, context: {} });
  return definedFields({ ...own, ...stored, serial: serial || undefined, isWrapped: true });
}

/** Whether this is the stored form of a machine inside other logic. */
function isWrapped(stored: object): boolean {
  return "isWrapped" in stored;
}

interface RefOptions {
  readonly parent?: AnyActorRef;
  readonly systemId?: string;
  readonly syncSnapshot?: boolean;
}

export function optionsOf(ref: object): RefOptions {
  return (ref as { readonly options: RefOptions }).options;
}

function persistLeaf({ logic, ref, type, serial }: Member): object {
  const persisted = definedFields(logic.getPersistedSnapshot(ref.getSnapshot()));
  return type === "invocation" ? { ...persisted, serial } : persisted;
}

function persistTimer(
  { serial, dueAtMs, id, event, target, original }: LiveTimer,
  nodes: readonly AnyStateNode[],
  own: readonly LiveTimer[],
): StoredTimer {
  for (const node of nodes) {
    const after = node.after.find(({ eventType }) => eventType === id);
    if (after === undefined) continue;
    const stored = { serial, dueAtMs, state: node.id, after: String(after.delay) };
    if (original === undefined || isOvertaken(node, original.after, stored.after, own)) return stored;
    return { ...stored, ...original };
  }
  return definedFields({ serial, dueAtMs, id, event, target: (members.get(target) as Member).path });
}

function settledOf(
  nodes: readonly AnyStateNode[],
  timers: readonly LiveTimer[],
  { children }: AnyMachineSnapshot,
): string[] | undefined {
  const settled: string[] = [];
  for (const node of nodes) {
    for (const { eventType } of node.after) if (!timers.some(({ id }) => id === eventType)) settled.push(eventType);
    for (const { id } of node.invoke) if (!Object.hasOwn(children as object, id)) settled.push(id);
  }
  return settled.length === 0 ? undefined : settled;
}

function notStorable(reason: string): StepFailure {
  return new StepFailure("notStorable", reason);
}

/** Calls `visit` for the stored form and for each of its descendants, with the child's source. */
export function visitStored(
  stored: Stored,
  visit: (stored: Stored, path: ActorPath, src: string) => void,
  path: ActorPath = [],
  src = "",
): void {
  visit(stored, path, src);
  const { children } = stored;
  for (const id in children) {
    const child = children[id] as StoredChild;
    visitStored(child.snapshot as Stored, visit, [...path, id], child.src);
  }
}

const NO_INVOCATIONS: readonly InvocationEntry[] = [];

export function pendingOf(root: Stored): Pending {
  const timers: TimerEntry[] = [];
  const invocations: InvocationEntry[] = [];
  visitStored(root, (stored, path, src) => {
    const { serial } = stored as { readonly serial?: number };
    if (serial !== undefined && stored.status === "active" && !isWrapped(stored))
      invocations.push({ serial, src, path });
    for (const timer of stored.timers ?? []) {
      const type = timer.state === undefined ? timer.event.type : afterEventType(timer);
      timers.push({ serial: timer.serial ?? 0, dueAtMs: timer.dueAtMs, type, path });
    }
  });
  timers.sort(byDeadline);
  return { timers, invocations: invocations.length === 0 ? NO_INVOCATIONS : invocations };
}

/** Gives the entries the events and deadlines of changed delays. Returns the same list if no delay has changed. */
export function withChangedDelays(entries: readonly TimerEntry[], live: readonly LiveTimer[]): readonly TimerEntry[] {
  if (live.every(({ original }) => original === undefined)) return entries;
  const bySerial = new Map(live.map((timer) => [timer.serial, timer]));
  const changed = entries.map((entry) => {
    const timer = bySerial.get(entry.serial);
    if (timer?.original === undefined || entry.type === timer.event.type) return entry;
    return { ...entry, type: timer.event.type, dueAtMs: timer.dueAtMs, storedAtMs: timer.original.dueAtMs };
  });
  return changed.toSorted(byDeadline);
}

function byDeadline(one: TimerEntry, other: TimerEntry): number {
  return one.dueAtMs - other.dueAtMs || one.serial - other.serial;
}
