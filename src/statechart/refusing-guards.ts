/**
 * Says why a machine has ignored an event. Running a guard again could give another result or have effects, and noting
 * each guard's result would slow every step. So this reasons from the definition: no transition was taken, and so the
 * condition of each one that XState tried was false.
 *
 * A _forbidding_ transition has neither a target nor an action. XState tries no other one after it, so its guard counts,
 * negated, in the condition of those that follow.
 */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition, StateValue } from "xstate";
import { propertyOf, shortened } from "../base/mishaps.js";
import { sendableText } from "../tree/protocol/fields.js";
import { ROUTE_EVENT } from "../tree/protocol/machine-events.js";
import { guardName, handles } from "./describe.js";
import { hasEffect } from "./has-effect.js";
import type { StepRecord } from "./steps/step-record.js";
import { baseClassOf } from "./xstate-version.js";

const GUARDS_MAX = 10;
const NAME_LENGTH_MAX = 120;

/** By class of machines. */
const fallbacks = new WeakMap<object, boolean>();

/** What XState has tried in a state and below it. */
interface Search {
  /** The conditions that were false. */
  readonly refusals: readonly string[];
  /** The negated guards of the forbidding transitions. */
  readonly conditions: readonly string[];
  /** Whether a forbidding transition without a guard has ended the search. */
  readonly isOver: boolean;
}

/**
 * The field `refusedBy` for the record of an event that the machine has ignored in the state `value`, innermost state
 * first. There is no field if those states have no transition for the event, or are not the machine's.
 */
export function recordedRefusal(
  machine: AnyStateMachine,
  value: StateValue,
  type: string,
): Pick<StepRecord, "refusedBy"> {
  if (typeof type !== "string") return {};
  const names = [...new Set(search(machine.root, value, type).refusals)].slice(0, GUARDS_MAX);
  return names.length === 0 ? {} : { refusedBy: names.map((name) => sendableText(shortened(name, NAME_LENGTH_MAX))) };
}

function search(node: AnyStateNode, value: StateValue, type: string): Search {
  const below = Object.entries(typeof value === "string" ? { [value]: {} } : value)
    .filter(([key]) => Object.hasOwn(node.states, key))
    .map(([key, inner]) => search(node.states[key] as AnyStateNode, inner ?? {}, type));
  const refusals = below.flatMap((each) => each.refusals);
  const conditions = below.flatMap((each) => each.conditions);
  if (below.some(({ isOver }) => isOver)) return { refusals, conditions, isOver: true };
  for (const transition of candidatesOf(node, type)) {
    const guards = guardsOf(transition);
    if (!hasEffect(transition) && guards.length === 0) return { refusals, conditions, isOver: true };
    if (hasEffect(transition)) refusals.push(...conjunctionOf([...conditions, ...guards]));
    else conditions.push(`not(${guards.join()})`);
  }
  return { refusals, conditions, isOver: false };
}

/** In XState's order: the exact type, then the wildcards from the longest. */
function candidatesOf({ transitions, machine }: AnyStateNode, type: string): AnyTransitionDefinition[] {
  const exact = transitions.get(type);
  if (exact !== undefined && !fallsBackToWildcards(machine)) return exact;
  const wildcards = [...transitions.keys()].filter((descriptor) => descriptor !== type && handles(descriptor, type));
  const descriptors = [type, ...wildcards.toSorted((one, other) => other.length - one.length)];
  return descriptors.flatMap((descriptor) => transitions.get(descriptor) ?? []);
}

/** XState 5.31.0 and older try no wildcard in a state that has the exact type. */
function fallsBackToWildcards(machine: AnyStateMachine): boolean {
  const Machine = baseClassOf(machine);
  const known = fallbacks.get(Machine);
  if (known !== undefined) return known;
  const probe = new Machine({ on: { exact: { guard: () => false }, "*": { actions: () => {} } } });
  const fallsBack = probe.resolveState({ value: {}, context: {} }).can({ type: "exact" });
  fallbacks.set(Machine, fallsBack);
  return fallsBack;
}

/** Which route an event meant is in its data, which may not have been kept. */
function guardsOf({ eventType, source, target, guard }: AnyTransitionDefinition): string[] {
  const hasRoute = propertyOf(target?.[0]?.config, "route") !== undefined;
  if (hasRoute && eventType === ROUTE_EVENT && source.parent === undefined) return ["route"];
  return guard === undefined ? [] : [guardName(guard)];
}

function conjunctionOf(names: readonly string[]): readonly string[] {
  return names.length > 1 ? [`and(${names.join(", ")})`] : names;
}
