// The dispatcher passes each wanted job to a runner, and the runner starts a machine for it. Neither stores anything.
import { type NodeChildEvent, nodeChildren, sendToNode } from "fractal-tree";
import { assign, enqueueActions, setup, type SnapshotFrom } from "xstate";
import { job } from "./job.js";
import type { Job, Wanted } from "./pipeline.js";

type Runner = { id: string; jobIds: string[] };

const without = <Item extends { id: string }>(items: Item[], id: string) => items.filter((item) => item.id !== id);

/** Gives jobs to the runners in turn. A new dispatcher learns from their reports which jobs they already have. */
export const dispatcher = setup({
  types: { context: {} as { runners: Runner[] }, events: {} as Wanted | NodeChildEvent<string[]> },
  actors: { nodeChildren },
}).createMachine({
  context: { runners: [] },
  invoke: { src: "nodeChildren" },
  on: {
    "node.child": {
      actions: assign(({ context, event: { id, status, reported = [] } }) => {
        const others = without(context.runners, id);
        return { runners: status === "up" ? [...others, { id, jobIds: reported }] : others };
      }),
    },
    wanted: {
      guard: ({ context, event }) => !context.runners.some(({ jobIds }) => jobIds.includes(event.job.id)),
      actions: enqueueActions(({ context, event, enqueue }) => {
        const [next, ...others] = context.runners;
        if (next === undefined) return;
        enqueue(sendToNode(next.id, event));
        enqueue.assign({ runners: [...others, next] });
      }),
    },
  },
});

const machine = setup({
  types: { context: {} as { jobs: Job[] }, events: {} as Wanted | NodeChildEvent },
  actors: { nodeChildren },
}).createMachine({
  context: { jobs: [] },
  invoke: { src: "nodeChildren" },
  on: {
    wanted: { actions: assign({ jobs: ({ context, event }) => [...without(context.jobs, event.job.id), event.job] }) },
    "node.child": {
      guard: ({ event }) => event.status === "done",
      actions: assign({ jobs: ({ context, event }) => without(context.jobs, event.id) }),
    },
  },
});

/** The options of a runner's node. */
export const runner = {
  machine,
  machineOptions: {
    children: ({ context }: SnapshotFrom<typeof machine>) => context.jobs.map((args) => ({ id: args.id, args })),
    reported: ({ context }: SnapshotFrom<typeof machine>) => context.jobs.map(({ id }) => id),
  },
  supervision: { template: { machine: job } },
};
