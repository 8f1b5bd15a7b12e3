/**
 * Runs a job of a starting actor after the effects of the step that has started it. In a machine's first step, XState starts
 * the invocations before it runs the entry actions, so a question would otherwise overtake their events.
 */
import type { AnyActorRef } from "xstate";

/** XState's queue of a step's effects, which it leaves out of its types. */
interface Deferring {
  readonly _parent?: Deferring | undefined;
  readonly _deferred: (() => void)[];
}

export function afterEffects(actor: AnyActorRef, job: () => void): void {
  let outermost: Deferring["_deferred"] | undefined;
  for (let above = (actor as unknown as Deferring)["_parent"]; above !== undefined; above = above["_parent"])
    if (above["_deferred"].length > 0) outermost = above["_deferred"];
  if (outermost === undefined) return job();
  const effects = outermost;
  // A `sendTo` of a first step waits in this queue twice: as an action, and then as its effect.
  effects.push(() => effects.push(job));
}
