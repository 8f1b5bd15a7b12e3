/**
 * Names the logic that a machine spawns by value, as in `spawn(childMachine)`. A child is stored under the name of its
 * logic, so the logic must be listed: in the `setup({ actors })` of its parent or of the top machine, or in the kind.
 */
import type { AnyActorLogic, AnyStateMachine } from "xstate";
import { logicOf, misfitOf } from "./fit.js";
import type { Stored } from "./stored-snapshot.js";

export type ListedActors = Readonly<Record<string, AnyActorLogic>>;

/** Begins the source of a child whose logic its parent does not list, and which XState therefore cannot restore. */
const LISTED = "fractal.listed.";

/** For the stand-ins of `testActor`: the logic that each replaces. */
export const originals = new WeakMap<object, AnyActorLogic>();

export function isListedSource(src: string): boolean {
  return src.startsWith(LISTED);
}

/** Returns the `actors` of a machine, or of a wrapper that has copied the machine's fields. */
export function actorsOf(logic: AnyActorLogic): ListedActors {
  return ((logic as Partial<AnyStateMachine>).implementations?.actors ?? {}) as ListedActors;
}

/** Returns the source under which a child with this logic is stored, and the logic that is listed under it. */
export function findListed(
  logic: unknown,
  own: ListedActors,
  shared: ListedActors,
): { readonly src: string; readonly logic: AnyActorLogic } | undefined {
  const isSame = ([, each]: [string, AnyActorLogic]): boolean => each === logic || originals.get(each) === logic;
  const named = Object.entries(own).find(isSame);
  if (named !== undefined) return { src: named[0], logic: named[1] };
  const listed = Object.entries(shared).find(isSame);
  return listed && { src: LISTED + listed[0], logic: listed[1] };
}

/** @throws if the logic is no longer listed */
export function listedLogic(id: string, src: string, shared: ListedActors): AnyActorLogic {
  const name = src.slice(LISTED.length);
  if (Object.hasOwn(shared, name)) return shared[name] as AnyActorLogic;
  throw new Error(`the child ${id} runs ${name}, which neither the machine nor the kind lists in its actors`);
}

/** As `logicOf`, but also finds the logic that only the top machine or the kind lists. */
export function childLogic(machine: AnyStateMachine, src: string, shared: ListedActors): AnyActorLogic | undefined {
  if (!isListedSource(src)) return logicOf(machine, src);
  const name = src.slice(LISTED.length);
  return Object.hasOwn(shared, name) ? shared[name] : undefined;
}

/** As `misfitOf`, but leaves out the children that their parents do not list. Those are checked as they are restored. */
export function ownMisfitOf(machine: AnyStateMachine, stored: Stored): string | null {
  return misfitOf(machine, withoutListed(stored));
}

function withoutListed(stored: Stored): Stored {
  if (stored.children === undefined) return stored;
  const children = Object.entries(stored.children)
    .filter(([, { src }]) => !isListedSource(src))
    .map(([id, child]) => [id, { ...child, snapshot: withoutListed(child.snapshot as Stored) }] as const);
  return { ...stored, children: Object.fromEntries(children) };
}
