/** A process of the part `effect`: each counter of `counters.ts` is a supervised child with a machine. */
import { createNode, machineAt, memoryTransport, reply, type ReplyTo, sendToNode } from "fractal-tree";
import { assign, enqueueActions, setup } from "xstate";
import { programInput, reportToParent } from "../harness/child-process.js";
import { type Addition, type Counters, measureCounters } from "./counters.js";

/** Long enough that a busy machine fails nothing. */
const LIMIT_MS = 3_600_000;

type CounterEvent =
  | { readonly type: "add"; readonly amount: number }
  | { readonly type: "total"; readonly replyTo: ReplyTo<number> };

interface Distribute {
  readonly type: "distribute";
  readonly additions: readonly Addition[];
}

const parent = setup({ types: { events: {} as Distribute } }).createMachine({
  on: {
    distribute: {
      actions: enqueueActions(({ event, enqueue }) => {
        for (const { id, amount } of event.additions) enqueue(sendToNode(id, { type: "add", amount }));
      }),
    },
  },
});

async function openMachines(ids: readonly string[], onAdded: () => void): Promise<Counters> {
  const counter = setup({ types: { context: {} as { total: number }, events: {} as CounterEvent } }).createMachine({
    context: { total: 0 },
    on: {
      add: { actions: [assign({ total: ({ context, event }) => context.total + event.amount }), onAdded] },
      total: {
        actions: reply(
          ({ event }) => event.replyTo,
          ({ context }) => context.total,
        ),
      },
    },
  });
  const root = createNode({
    path: "root",
    transport: memoryTransport(),
    logger: "silent",
    machine: parent,
    commandTimeoutMs: LIMIT_MS,
    supervision: { template: { machine: counter, startTimeoutMs: LIMIT_MS } },
  });
  await root.start();
  const children = ids.map((id) => ({ id, handle: machineAt<typeof counter>(root, `root.${id}`) }));
  return {
    start: () =>
      Promise.all(
        children.map(async ({ id, handle }) => {
          await root.startChild({ id });
          return await handle.ask({ type: "total" });
        }),
      ),
    add: (additions) => machineAt<typeof parent>(root, "root").send({ type: "distribute", additions }),
    totals: async () => {
      const totals: number[] = [];
      for (const { handle } of children) totals.push(await handle.ask({ type: "total" }));
      return totals;
    },
    [Symbol.asyncDispose]: () => root[Symbol.asyncDispose](),
  };
}

const { count } = programInput() as { readonly count: number };
reportToParent(await measureCounters(openMachines, count));
