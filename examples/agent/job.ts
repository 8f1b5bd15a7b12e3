// A job is a durable actor with one agent for each file. When it finishes, its remaining agents are cancelled.
import { actorKind, fromTask } from "fractal-tree/app";
import { assign, type DoneActorEvent, enqueueActions, type ErrorActorEvent, setup } from "xstate";
import { agent } from "./agent.js";

interface Input {
  readonly tenant: string;
  readonly files: readonly string[];
}

const machine = setup({
  types: {
    input: {} as Input,
    context: {} as Input & { answers: string[] },
    events: {} as { type: "cancel" } | DoneActorEvent<string> | ErrorActorEvent,
  },
  actors: { agent: fromTask(agent, ({ tenant }) => ({ fairKey: tenant, limit: { key: tenant, max: 2 } })) },
}).createMachine({
  context: ({ input }) => ({ ...input, answers: [] }),
  initial: "working",
  states: {
    working: {
      entry: enqueueActions(({ context: { tenant, files }, enqueue }) => {
        for (const file of files) enqueue.spawnChild("agent", { id: file, input: { tenant, file } });
      }),
      on: {
        "xstate.done.actor.*": {
          actions: assign({ answers: ({ context, event }) => [...context.answers, event.output] }),
        },
        "xstate.error.actor.*": "failed",
        cancel: "cancelled",
      },
      always: { guard: ({ context }) => context.answers.length === context.files.length, target: "done" },
    },
    done: { type: "final" },
    failed: { type: "final" },
    cancelled: { type: "final" },
  },
});

export const job = actorKind("job", machine);
