/** Warns of a task or run that a machine spawns or invokes in the step in which it finishes, and that therefore never starts. */
import type { AnyActorLogic } from "xstate";
import { WrongStateError } from "../../../base/errors.js";
import { surface } from "../../../base/mishaps.js";
import type { ActorKind } from "../../kind/actor-kind.js";
import { type HandoffSpec, handoffSpecOf } from "../../kind/handoff-logic.js";

const warned = new WeakMap<ActorKind, Set<HandoffSpec>>();

/** Each task or workflow of a kind gets one warning. */
export function warnOfUnstarted(kind: ActorKind, children: readonly AnyActorLogic[]): void {
  const specs = warned.get(kind) ?? new Set<HandoffSpec>();
  warned.set(kind, specs);
  for (const logic of children) {
    const spec = handoffSpecOf(logic);
    if (spec === undefined || specs.has(spec)) continue;
    specs.add(spec);
    const cause = "its machine has reached a final state in the same step, which stops all children";
    const waiting = "invoke it in a state before the final one, and leave that state with onDone and onError";
    const remedy = spec.type === "task" ? `create it with the action enqueueTask, or ${waiting}` : waiting;
    surface(new WrongStateError(`${cause}; ${remedy}`), `the ${spec.type} ${spec.name} of ${kind.name} never starts`);
  }
}
