// An invocation that succeeds runs once, even if it resolves with an object of a class, when the machine keeps only a number from it and stays in its state.
import { createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors } from "fractal-tree/actors";
import { assign, fromPromise, setup } from "xstate";
import { verdict } from "./kit.js";

class QueryResult {
  rows = [{ id: 7 }];
}
let inserts = 0;
const machine = setup({
  actors: {
    insertRow: fromPromise(async () => {
      inserts++;
      return new QueryResult();
    }),
  },
}).createMachine({
  context: { rowId: 0 },
  initial: "open",
  states: {
    open: {
      invoke: {
        src: "insertRow",
        onDone: { actions: assign({ rowId: ({ event }) => event.output.rows[0]?.id ?? 0 }) },
      },
    },
  },
});
const ticket = actorKind("ticket", machine, { retry: { initialDelayMs: 20 } });
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
await actors(node).host([ticket]);
const tickets = actors(node).of(ticket);
await tickets.create("t-1");

await tickets
  .until("t-1", ({ status, context }) => status === "paused" || context.rowId === 7, { timeoutMs: 30_000 })
  .catch(() => {});
const { context, summary } = await tickets.explain("t-1");
verdict(inserts === 1 && context.rowId === 7, { inserts, summary });
