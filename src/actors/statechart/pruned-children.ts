/**
 * Lets `sendTo` name a finished child that was removed from `children`. The ids of such children are not kept, so in a
 * machine that has removed one, every unknown id stands for a finished child, which ignores the event.
 *
 * XState looks the id up in `children`, and copies that object when it spawns or stops a child. A copy holds only the ids
 * that are known beforehand, so a step that misses one after a copy is taken again with that id.
 */
import type { AnyActorRef, AnyMachineSnapshot } from "xstate";
import { textOf } from "../../base/mishaps.js";
import type { Member } from "./durable-logic.js";
import { toLiveSnapshot } from "./ended-children.js";
import type { AnySnapshot } from "./handle.js";
import { endedReference } from "./references.js";
import { StepFailure } from "./step-failure.js";
import { isPlausibleChild } from "../../tree/statechart/child-id-patterns.js";

/** The step can be taken again, with this id among its `prunedIds`. */
export class PrunedChildFailure extends StepFailure {
  readonly id: string;

  constructor(id: string, thrown: unknown) {
    super("threw", textOf(thrown), thrown);
    this.id = id;
  }
}

/** Runs one transition of a machine that has removed children. */
export function withPrunedChildren(
  member: Member,
  before: AnySnapshot,
  prunedIds: readonly string[],
  transition: (snapshot: AnySnapshot) => AnySnapshot,
): AnySnapshot {
  const standIns = new Set<unknown>();
  const standIn = (id: string): AnyActorRef => {
    const ref = endedReference(member, [...member.path, id], toLiveSnapshot({ status: "done" }), 0);
    standIns.add(ref);
    // XState delivers through `_send`. It also looks up an id to stop a child, which needs no warning.
    return Object.assign(ref, { _send: () => reportIfUnknown(member, before as AnyMachineSnapshot, id) });
  };
  const known: Record<PropertyKey, unknown> = { ...(before as AnyMachineSnapshot).children };
  for (const id of prunedIds) known[id] ??= standIn(id);
  const children = new Proxy(known, {
    get: (_, id) => known[id] ?? (typeof id === "string" ? standIn(id) : undefined),
  });
  const given = { ...before, children };
  try {
    const after = transition(given) as AnyMachineSnapshot;
    if (after === given) return before;
    const real = Object.entries(after.children).filter(([, ref]) => !standIns.has(ref));
    return { ...after, children: Object.fromEntries(real) } as AnyMachineSnapshot;
  } catch (thrown) {
    const [, id] = /Unable to send event to actor '(.*)' from machine '/s.exec(textOf(thrown)) ?? [];
    // The parent of this machine must not handle the error.
    if (id !== undefined && !prunedIds.includes(id)) member.tree.fail(new PrunedChildFailure(id, thrown));
    throw thrown;
  }
}

function reportIfUnknown(member: Member, { children }: AnyMachineSnapshot, id: string): void {
  const { tree } = member;
  if (tree.isStepping && !isPlausibleChild(member, id, Object.keys(children as object)))
    tree.effect({ type: "unknownChild", id });
}
