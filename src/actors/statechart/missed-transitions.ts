/**
 * Finds a transition whose trigger has passed: a new `always`, the `onDone` of a state that has become final, and the
 * like. XState takes these only at the moment of the trigger, so a restored actor would wait for them for ever.
 */
import { isDeepStrictEqual } from "node:util";
import type { AnyEventObject, AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import { propertyOf, textOf } from "../../base/mishaps.js";
import { isMachine, withDescendants } from "../../statechart/describe.js";
import type { DurableActor } from "./durable-actor.js";
import { isActive } from "./invoke-options.js";
import { childLogic, type ListedActors } from "./listed-actors.js";
import { ALWAYS_EVENT, snapshotAt } from "./new-always.js";
import { type ActorPath, decodeSnapshot } from "./snapshot-codec.js";
import type { Stored, StoredChild, StoredSnapshot } from "./stored-snapshot.js";

export interface Finding {
  /** `stuckIfChanged` is for what an unchanged machine can show too, as with a guard that reads the time. */
  readonly severity: "stuck" | "stuckIfChanged" | "warning";
  readonly reason: string;
}

/** One active machine in an actor's tree. */
export interface RunningMachine {
  readonly machine: AnyStateMachine;
  /** The logic that the top machine and the kind list. */
  readonly shared: ListedActors;
  readonly path: ActorPath;
  readonly stored: Stored;
  /** The snapshot before it was migrated and restored, unless the migration added this machine. */
  readonly original: Stored | undefined;
  readonly nodes: readonly AnyStateNode[];
}

/** An event that has passed, to be tried again. */
interface Trigger {
  readonly event: AnyEventObject;
  readonly reason: string;
  readonly transitions: readonly AnyTransitionDefinition[];
  /** True if the machine may have been right not to take them. */
  readonly isDoubtful?: boolean;
}

/** Returns the first missed transition, after which the actor is no longer in its stored state. */
export function missedTransition(running: RunningMachine, actor: DurableActor): Finding | null {
  const { machine, nodes } = running;
  if (isComplete(machine.root, nodes)) {
    return { severity: "stuck", reason: `state ${nodes.at(-1)?.id} is final, but the machine has not finished` };
  }
  const triggers = [...always(running), ...completions(running), ...firedDelays(running), ...childEvents(running)];
  for (const trigger of triggers) {
    const finding = attempt(trigger, running, actor);
    if (finding !== null) return finding;
  }
  return null;
}

function attempt(trigger: Trigger, { path, stored }: RunningMachine, actor: DurableActor): Finding | null {
  const { event, reason, transitions, isDoubtful = false } = trigger;
  const isAlways = event.type === ALWAYS_EVENT;
  if (!(isAlways ? transitions.length > 0 : transitions.some(hasTarget))) return null;
  const isCertain = transitions.every(hasTarget) && transitions.some(isUnguarded);
  const severity = isDoubtful ? "warning" : isCertain ? "stuck" : "stuckIfChanged";
  try {
    const after = snapshotAt(decodeSnapshot(actor.step({ type: "event", event, path }, 0).bytes).root, path);
    return isDeepStrictEqual(after?.value, stored.value) ? null : { severity, reason };
  } catch (thrown) {
    // A guard may need a field of the real event, which is not stored.
    const failure = `${reason}; trying the transition failed: ${textOf(thrown)}`;
    return { severity: isAlways || isCertain ? severity : "warning", reason: failure };
  }
}

function isComplete(node: AnyStateNode, active: readonly AnyStateNode[]): boolean {
  const children = active.filter(({ parent }) => parent === node);
  if (node.type !== "parallel") return children.some(({ type }) => type === "final");
  return children.length > 0 && children.every((child) => child.type === "final" || isComplete(child, active));
}

function always({ nodes }: RunningMachine): Trigger[] {
  const ids = nodes.filter((node) => node.always !== undefined).map(({ id }) => id);
  const reason = `an always transition of ${ids.join(" or ")} is due, but is not tried until the next event`;
  return [{ event: { type: ALWAYS_EVENT }, reason, transitions: nodes.flatMap((node) => node.always ?? []) }];
}

function completions({ nodes, stored }: RunningMachine): Trigger[] {
  return nodes
    .filter((node) => isComplete(node, nodes))
    .map((node) => {
      const final = node.type === "parallel" ? undefined : nodes.find(({ parent }) => parent === node);
      const type = `xstate.done.state.${node.id}`;
      return {
        transitions: node.transitions.get(type) ?? [],
        event: {
          type,
          // A getter, so that the user's function runs only within the trial, and only if the transition needs it.
          get output(): unknown {
            const output: unknown = final?.output;
            return typeof output === "function" ? output({ context: stored.context }) : output;
          },
        },
        reason: `state ${node.id} has reached a final state, but its onDone was not taken`,
      };
    });
}

function firedDelays({ nodes, stored: { settled = [] } }: RunningMachine): Trigger[] {
  return nodes.flatMap((node) =>
    [...new Map(node.after.map(({ eventType, delay }) => [eventType, String(delay)]))]
      .filter(([type]) => settled.includes(type))
      .flatMap(([type, delay]) =>
        pastEvent(node, { type }, `"after ${delay}" of ${node.id} is over, but its transition was not taken`),
      ),
  );
}

function childEvents({ machine, shared, nodes, stored, original }: RunningMachine): Trigger[] {
  return nodes.flatMap((node) =>
    node.invoke.flatMap(({ id }) => {
      const [child, before] = [stored.children?.[id], original?.children?.[id]];
      if (child === undefined || !isActive(child)) return endOfChild(node, id, child ?? before);
      const isNewlySynced = child.syncSnapshot === true && before?.syncSnapshot !== true;
      return isNewlySynced ? firstSnapshot(childLogic(machine, child.src, shared), node, id, child) : [];
    }),
  );
}

/** Without its snapshot, a child that has finished cannot be told from one that was stopped. */
function endOfChild(node: AnyStateNode, id: string, child: StoredChild | undefined): Trigger[] {
  const [status, output, error] = ["status", "output", "error"].map((field) => propertyOf(child?.snapshot, field));
  const [outcome, handler] = status === "error" ? ["error", "onError"] : ["done", "onDone"];
  const event = { type: `xstate.${outcome}.actor.${id}`, actorId: id, output, error };
  const triggers = pastEvent(node, event, `the child ${id} has ended, but its ${handler} was not taken`);
  return status === outcome ? triggers : triggers.map((trigger) => ({ ...trigger, isDoubtful: true }));
}

/**
 * For an event that comes once while its state is active. A transition that stays inside the state may have been taken,
 * and a guard may have been false at the time.
 */
function pastEvent(node: AnyStateNode, event: AnyEventObject, reason: string): Trigger[] {
  const transitions = node.transitions.get(event.type) ?? [];
  const inside = withDescendants(node);
  if (transitions.some(({ target = [] }) => target.some((state) => inside.includes(state)))) return [];
  return [{ event, reason, transitions, isDoubtful: !transitions.some(isUnguarded) || !transitions.every(hasTarget) }];
}

function firstSnapshot(logic: unknown, node: AnyStateNode, id: string, child: StoredChild): Trigger[] {
  // A promise, callback or observable starts again when its actor is loaded, and then reports its snapshots.
  if ("serial" in child.snapshot) return [];
  const { value, context } = child.snapshot as StoredSnapshot;
  const snapshot: unknown = isMachine(logic) ? logic.resolveState({ value, context }) : child.snapshot;
  const event = { type: `xstate.snapshot.${id}`, snapshot };
  const reason = `the new onSnapshot of the child ${id} is due, but is not tried until the child's next event`;
  return [{ event, reason, transitions: node.transitions.get(event.type) ?? [] }];
}

function hasTarget({ target = [] }: AnyTransitionDefinition): boolean {
  return target.length > 0;
}

function isUnguarded({ guard }: AnyTransitionDefinition): boolean {
  return guard === undefined;
}
