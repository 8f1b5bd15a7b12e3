/** The steps of a path, and how they are told to people. */
import type { AnyEventObject } from "xstate";
import { ActorTestError } from "../../errors.js";
import type { InvocationOutcome, StandIn } from "../../statechart/model/stand-ins.js";
import { canonical, copyOf } from "./canonical.js";

export type Step =
  | { readonly type: "create"; readonly input: unknown }
  /** `validated` is the output of the kind's schema. */
  | { readonly type: "send"; readonly event: AnyEventObject; readonly validated: AnyEventObject }
  | { readonly type: "wait"; readonly ms: number }
  | InvocationStep;

export interface InvocationStep {
  readonly type: "invocation";
  readonly name: string;
  /** As `identityOf` returns it. */
  readonly identity: string;
  readonly outcome: InvocationOutcome;
}

const UNITS = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
  ["s", 1_000],
] as const;

export function describeStep(step: Step): string {
  if (step.type === "create") return step.input === undefined ? "create" : `create ${canonical(step.input)}`;
  if (step.type === "send") return `send ${describeEvent(step.event)}`;
  if (step.type === "wait") {
    const [unit, unitMs] = UNITS.find(([, each]) => step.ms % each === 0) ?? ["ms", 1];
    return `wait ${step.ms / unitMs} ${unit}`;
  }
  const { name, outcome } = step;
  if ("event" in outcome) return `${name} sends ${describeEvent(outcome.event)}`;
  if ("error" in outcome) return `${name} fails with ${canonical(outcome.error)}`;
  return outcome.output === undefined ? `${name} resolves` : `${name} resolves with ${canonical(outcome.output)}`;
}

function describeEvent({ type, ...payload }: AnyEventObject): string {
  return Object.keys(payload).length === 0 ? type : `${type} ${canonical(payload)}`;
}

/** Tells an invocation from the others of its actor, in the model and on any host. */
export function identityOf({ name, id, input }: StandIn): string {
  return canonical([name, id, input]);
}

/** Returns false if the step's invocation is not among the running ones. */
export function actOn(running: Iterable<StandIn>, { name, identity, outcome }: InvocationStep): boolean {
  const named = [...running].filter((each) => each.name === name);
  // An input that differs from run to run, such as a time, does not hide the only invocation of its name.
  const standIn = named.length === 1 ? named[0] : named.find((each) => identityOf(each) === identity);
  standIn?.act(copyOf(outcome));
  return standIn !== undefined;
}

export interface Failure {
  readonly kind: string;
  readonly seed: number;
  /** The steps and faults up to the failure. */
  readonly path: readonly string[];
  readonly reason: string;
  readonly cause?: unknown;
}

export function toTestError({ cause, ...details }: Failure): ActorTestError {
  return new ActorTestError(details, cause === undefined ? {} : { cause });
}
