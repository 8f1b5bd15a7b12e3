/** A promise that takes time to clean up after its abort, and a machine that runs it. */
import { createMachine, fromPromise } from "xstate";
import type { Clock } from "../../src/base/time/clock.js";

export function jam(): never {
  throw new Error("jammed");
}

/** `lines` gets "started" and "gone" for each run. With `Infinity`, a run reads its signal but never settles. */
export function slowWork(clock: Clock, cleanupMs = 2_000) {
  const lines: string[] = [];
  const work = fromPromise(async ({ signal }) => {
    lines.push("started");
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    await new Promise<void>((resolve) => cleanupMs < Infinity && clock.setTimeout(resolve, cleanupMs));
    lines.push("gone");
  });
  const machine = createMachine({
    initial: "working",
    on: { jam: { actions: jam } },
    states: {
      working: { invoke: { id: "build", src: work }, on: { cancel: "idle", finish: "finished" } },
      idle: {},
      finished: { type: "final" },
    },
  });
  return { lines, work, machine };
}
