/** Makes `pass` of a `testApp` wait for a promise that a machine without stored state has invoked. */
import type { AnyActor, AnyActorLogic } from "xstate";
import type { ManualClock } from "../base/time/manual-clock.js";

/** Such a promise may last as long as a connection does, so it holds the date only this long, in real milliseconds. */
const HOLD_MAX_MS = 1_000;

/** Returns a `start` for the actor's logic that counts as work until the actor ends. */
export function startAsWork(
  clock: ManualClock,
  actor: AnyActor,
  logic: AnyActorLogic,
): NonNullable<AnyActorLogic["start"]> {
  return (snapshot, scope) => {
    const work = clock.beginWork(`the promise ${actor.id}`);
    const timer = clock.setTimeout(() => work.end(), HOLD_MAX_MS);
    const end = (): void => {
      clock.clearTimeout(timer);
      work.end();
    };
    actor.subscribe({ complete: end, error: end });
    work.run(() => logic.start?.(snapshot, scope));
  };
}
