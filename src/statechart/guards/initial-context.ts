/**
 * Gives each new actor its own copy of a machine's literal `context`. XState shares that object among all actors of the
 * machine, so an action that changes it in place would put one actor's data into all the others.
 */
import {
  type AnyActorLogic,
  type AnyActorScope,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  isMachineSnapshot,
} from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import { copyAssignedConstants } from "./assigned-constants.js";
import { catchAsyncSlips } from "./async-slips.js";
import { copyLiteral } from "./copy-literal.js";
import { isMachine } from "../describe.js";
import { withOwnState } from "./reducers.js";

type Fields = Record<string, unknown>;

/** Where a config whose `context` is a copy keeps the original. An entry action may spawn the same machine again. */
const LITERAL = Symbol("literal context");

/** Returns the logic's initial snapshot. A machine or reducer starts from a copy of its literal. */
export function initialSnapshotOf(logic: AnyActorLogic, scope: AnyActorScope, input: unknown): unknown {
  // Logic that extends or spreads a machine has that machine's root, and its bound methods.
  const machine = propertyOf(propertyOf(logic, "root"), "machine");
  if (!isMachine(machine)) return withOwnFields(withOwnState(logic.getInitialSnapshot(scope, input), logic, scope));
  copyAssignedConstants(machine);
  catchAsyncSlips(machine);
  if (Object.isFrozen(machine)) return withOwnFields(logic.getInitialSnapshot(scope, input));
  const literal = literalOf(machine);
  if (literal === undefined) return logic.getInitialSnapshot(scope, input);
  // XState takes no context as an argument.
  const { config } = machine;
  const own = { ...config, context: copyLiteral(literal), [LITERAL]: literal };
  machine.config = own;
  try {
    return logic.getInitialSnapshot(scope, input);
  } finally {
    machine.config = config;
  }
}

function literalOf({ config }: AnyStateMachine): Fields | undefined {
  const context: unknown = Reflect.get(config, LITERAL) ?? config.context;
  return typeof context === "object" && context !== null ? (context as Fields) : undefined;
}

/** A frozen machine, or one that its wrapper hides, gets the copy after its first step, in the fields that it has kept. */
function withOwnFields(first: unknown): unknown {
  if (!isMachineSnapshot(first)) return first;
  const { machine, context } = first as AnyMachineSnapshot & { readonly context: Fields };
  const literal = literalOf(machine);
  if (literal === undefined) return first;
  const copy = copyLiteral(literal);
  if (context === literal) return { ...first, context: copy };
  const kept = Object.keys(literal).filter((name) => context[name] === literal[name]);
  return { ...first, context: { ...context, ...Object.fromEntries(kept.map((name) => [name, copy[name]])) } };
}
