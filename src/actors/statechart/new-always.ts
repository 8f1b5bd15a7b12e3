/**
 * Finds the `always` transitions that a deploy may have added to the states in which a stored actor rests. XState tries
 * them only after an event, and such a state often handles none, so the actor would stay there for ever.
 */
import { isDeepStrictEqual } from "node:util";
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { isMachine } from "../../statechart/describe.js";
import type { DurableActor, StepInput } from "./durable-actor.js";
import { activeNodes } from "./fit.js";
import { isActive } from "./invoke-options.js";
import { childLogic, type ListedActors } from "./listed-actors.js";
import { type ActorPath, decodeSnapshot } from "./snapshot-codec.js";
import type { Stored } from "./stored-snapshot.js";

/** XState selects no transition for this event, and goes straight to the `always` transitions. */
export const ALWAYS_EVENT = "xstate.init";

/** Returns the step that tries the `always` transitions of one machine in the tree. */
export function alwaysStep(path: ActorPath): StepInput {
  return { type: "event", event: { type: ALWAYS_EVENT }, path };
}

/** Whether no actor of this machine can rest in the state, so that a stored one is from another machine. */
export function isTransient({ always = [] }: AnyStateNode): boolean {
  return always.some(({ guard, target = [] }) => guard === undefined && target.length > 0);
}

/**
 * Returns the paths of the running machines that have an `always` in an active state, each before its children.
 *
 * @param isUpgrade Whether the machine is known to have changed. If not, guarded transitions do not count, because a
 * guard that reads the time would make the actor's state depend on when it is loaded.
 */
export function machinesWithAlways(
  machine: AnyStateMachine,
  stored: Stored,
  shared: ListedActors,
  isUpgrade: boolean,
): readonly ActorPath[] {
  const below = Object.entries(stored.children ?? {}).flatMap(([id, child]) => {
    const logic = childLogic(machine, child.src, shared);
    if (!isMachine(logic) || !isActive(child)) return [];
    return machinesWithAlways(logic, child.snapshot as Stored, shared, isUpgrade).map((path) => [id].concat(path));
  });
  const nodes = activeNodes(machine.root, stored.value);
  return nodes.some((node) => (isUpgrade ? node.always !== undefined : isTransient(node))) ? [[], ...below] : below;
}

/** Returns those of the paths whose machine an `always` moves to another state. It steps the actor, so drop that afterwards. */
export function tryAlways(actor: DurableActor, paths: readonly ActorPath[], nowMs: number): readonly ActorPath[] {
  const moved: ActorPath[] = [];
  try {
    let before = decodeSnapshot(actor.save().bytes).root;
    for (const path of paths) {
      const after = decodeSnapshot(actor.step(alwaysStep(path), nowMs).bytes).root;
      if (!isDeepStrictEqual(snapshotAt(after, path)?.value, snapshotAt(before, path)?.value)) moved.push(path);
      if (after.status !== "active") break;
      before = after;
    }
  } catch {
    // A guard may need a field of a real event. The transition then waits for one, and `check` reports it.
  }
  return moved;
}

export function snapshotAt(root: Stored, path: ActorPath): Stored | undefined {
  return path.reduce<Stored | undefined>((parent, id) => parent?.children?.[id]?.snapshot as Stored | undefined, root);
}
