/**
 * Keeps XState's inspection cheap on Node 20.
 *
 * XState copies each inspection event with a spread, and adds a field. Until that line has seen five shapes of event,
 * V8 11 makes a new hidden class for every copy, which takes up to 2 µs of each step. A durable actor's inspector
 * sees at most three shapes, so a small machine shows it all five.
 */
import { type AnyStateMachine, createActor, createMachine } from "xstate";

/** V8 collects feedback only for a function that has run several times, and drops it after the function was idle. */
const RUNS = 10;
const STEPS_BETWEEN = 4_000;

let machine: AnyStateMachine | undefined;
let steps = 0;

/** Call this before each step. It has no effect on any other actor. */
export function warmUpInspection(): void {
  if (++steps < STEPS_BETWEEN) return;
  steps = 0;
  machine ??= createMachine({ on: { run: { actions: ignore } } });
  for (let run = 0; run < RUNS; run++) createActor(machine, { inspect: ignore }).start().send({ type: "run" });
}

function ignore(): void {}
