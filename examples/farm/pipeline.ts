// A pipeline runs its commands one after another: a durable actor, and the only part of the farm that remembers.
import { type MachineAddress, reply, type ReplyTo, sendToNode } from "fractal-tree";
import { actorKind } from "fractal-tree/app";
import { assign, enqueueActions, setup } from "xstate";

export type Command = { program: string; args: string[] };

/** One command of one pipeline. Its `id` names its machine and its lock. */
export type Job = { id: string; pipeline: string; index: number; command: Command };
export type Wanted = { type: "wanted"; job: Job };

export const DISPATCHER: MachineAddress<Wanted> = "farm.runners";

type Input = { id: string; commands: Command[] };
type PipelineEvent =
  | { type: "claim"; index: number; path: string; replyTo: ReplyTo<"build" | "over"> }
  | { type: "record"; index: number; hasPassed: boolean; replyTo: ReplyTo<"recorded"> };

const machine = setup({
  types: {
    input: {} as Input,
    context: {} as Input & { results: boolean[]; claimedBy: string | null },
    events: {} as PipelineEvent,
  },
  guards: { isCurrent: ({ context, event }) => event.index === context.results.length },
  actions: {
    want: enqueueActions(({ context: { id, commands, results }, enqueue }) => {
      const index = results.length;
      const command = commands[index];
      if (command === undefined) return;
      enqueue(sendToNode(DISPATCHER, { type: "wanted", job: { id: `${id}-${index}`, pipeline: id, index, command } }));
    }),
  },
}).createMachine({
  context: ({ input }) => ({ ...input, results: [], claimedBy: null }),
  // A job that is over needs an answer too, so that its machine can end. That is why no state is final.
  on: {
    claim: { actions: reply(({ event }) => event.replyTo, "over") },
    record: { actions: reply(({ event }) => event.replyTo, "recorded") },
  },
  initial: "choosing",
  states: {
    choosing: {
      always: [
        { guard: ({ context }) => context.results.includes(false), target: "failed" },
        { guard: ({ context }) => context.results.length === context.commands.length, target: "passed" },
        { target: "running" },
      ],
    },
    running: {
      // The event can be lost, and so can the dispatcher or the runner that has it. Repeating it covers all three.
      entry: "want",
      after: { 2_000: { target: "running", reenter: true } },
      on: {
        claim: {
          guard: "isCurrent",
          actions: [assign({ claimedBy: ({ event }) => event.path }), reply(({ event }) => event.replyTo, "build")],
        },
        record: {
          guard: "isCurrent",
          target: "choosing",
          actions: [
            assign({ results: ({ context, event }) => [...context.results, event.hasPassed], claimedBy: null }),
            reply(({ event }) => event.replyTo, "recorded"),
          ],
        },
      },
    },
    passed: { tags: "ended" },
    failed: { tags: "ended" },
  },
});

export const pipeline = actorKind("pipeline", machine);
