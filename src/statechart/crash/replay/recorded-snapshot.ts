/** Builds the snapshot in which a replay begins, from the names in a crash report and the machine as it is today. */
import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine, AnyStateNode, StateValue } from "xstate";
import { withDescendants } from "../../describe.js";
import { activeStates, statePath } from "../../view.js";

export interface RecordedMachine {
  readonly states: readonly string[];
  readonly context: unknown;
  readonly history: readonly (readonly string[])[];
  /** The id and any `systemId` of each actor. Null if they are not recorded: it then has those that its states invoke. */
  readonly children: readonly (readonly (string | undefined)[])[] | null;
}

export interface RestoredMachine {
  readonly snapshot: AnyMachineSnapshot;
  /** Its actors that have a `systemId`, by that id. */
  readonly registered: ReadonlyMap<string, AnyActorRef>;
}

/** Returns the machine, or the name of a recorded state that the machine has lost. */
export function recordedSnapshot(
  machine: AnyStateMachine,
  { states, context, history, children }: RecordedMachine,
  standInFor: (id: string) => AnyActorRef,
): RestoredMachine | string {
  const nodes = withDescendants(machine.root);
  const byPath = new Map(nodes.map((node) => [statePath(node.path), node]));
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const lost = states.find((path) => !byPath.has(path)) ?? history.flat().find((id) => !byId.has(id));
  if (lost !== undefined) return lost;
  const value = valueOf(machine.root, new Set(states.flatMap((path) => withAncestors(byPath.get(path)))));
  const historyValue = Object.fromEntries(history.map(([id, ...ids]) => [id, ids.map((each) => byId.get(each))]));
  const snapshot = machine.resolveState({ value, context, historyValue }) as AnyMachineSnapshot;
  const active = ["", ...activeStates(snapshot.value as StateValue)];
  const invoked = active.flatMap((path) => byPath.get(path)?.invoke ?? []).map(({ id, systemId }) => [id, systemId]);
  const actors: Record<string, AnyActorRef> = {};
  const registered = new Map<string, AnyActorRef>();
  for (const [id = "", systemId] of children ?? invoked) {
    const actor = standInFor(id);
    Object.defineProperty(actors, id, { value: actor, enumerable: true });
    if (systemId !== undefined) registered.set(systemId, actor);
  }
  return { snapshot: Object.assign(snapshot, { children: actors }), registered };
}

function withAncestors(node: AnyStateNode | undefined): AnyStateNode[] {
  return node === undefined ? [] : [node, ...withAncestors(node.parent)];
}

/** XState completes the value: a state that has become compound begins in its initial child. */
function valueOf(node: AnyStateNode, active: ReadonlySet<AnyStateNode>): StateValue {
  const children = Object.values<AnyStateNode>(node.states).filter((child) => active.has(child));
  return Object.fromEntries(children.map((child) => [child.key, valueOf(child, active)]));
}
