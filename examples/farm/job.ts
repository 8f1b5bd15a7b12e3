// A job: a supervised machine on a runner. After a fault, two runners can have the same job. The lock lets only one of
// them build, and the pipeline tells the other one that the job is over.
import { ask, nodeOf, runProgram } from "fractal-tree";
import { holdLock, type LockEvent } from "fractal-tree/services";
import { assign, fromPromise, setup } from "xstate";
import { type Command, type Job, pipeline } from "./pipeline.js";

const ASK_TIMEOUT_MS = 5_000;

// With this signal, the program has ended before the machine restarts, and before another runner gets the lock.
const build = fromPromise<unknown, Command>(({ input, signal }) =>
  runProgram(input.program, input.args, { signal, onLine: (line) => console.log(line) }),
);

export const job = setup({
  types: {
    input: {} as Job,
    context: {} as Job & { hasPassed: boolean },
    events: {} as LockEvent | { type: "crash" },
  },
  actors: { holdLock, build, claim: ask(pipeline, "claim"), record: ask(pipeline, "record") },
}).createMachine({
  id: "job",
  context: ({ input }) => ({ ...input, hasPassed: false }),
  on: {
    // Stands for a bug, so that you can watch the restart.
    crash: {
      actions: () => {
        throw new Error("the job was told to crash");
      },
    },
  },
  initial: "working",
  states: {
    working: {
      invoke: { src: "holdLock", input: ({ context }) => `jobs/${context.id}` },
      on: { "lock.lost": "resting" },
      initial: "locking",
      states: {
        locking: { on: { "lock.held": "claiming" } },
        claiming: {
          invoke: {
            src: "claim",
            input: ({ context, self }) => ({
              id: context.pipeline,
              event: { type: "claim", index: context.index, path: nodeOf(self.system).path },
              timeoutMs: ASK_TIMEOUT_MS,
            }),
            onDone: [{ guard: ({ event }) => event.output === "build", target: "building" }, { target: "#job.over" }],
            onError: "#job.resting",
          },
        },
        building: {
          invoke: {
            src: "build",
            input: ({ context }) => context.command,
            onDone: { target: "recording", actions: assign({ hasPassed: true }) },
            onError: { target: "recording", actions: assign({ hasPassed: false }) },
          },
        },
        // The lock is kept until the result is stored, so the next holder does not repeat a finished build.
        recording: {
          invoke: {
            src: "record",
            input: ({ context: { pipeline: id, index, hasPassed } }) => ({
              id,
              event: { type: "record", index, hasPassed },
              timeoutMs: ASK_TIMEOUT_MS,
            }),
            onDone: "#job.over",
            onError: "unrecorded",
          },
        },
        unrecorded: { after: { 1_000: "recording" } },
      },
    },
    resting: { after: { 1_000: "working" } },
    over: { type: "final" },
  },
});
