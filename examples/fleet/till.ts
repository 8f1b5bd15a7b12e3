/** A site's till: an application on a folder that takes orders, also offline, and is linked to head office's queue. */
import { join } from "node:path";
import type { Node } from "fractal-tree";
import { actorKind, type App, enqueueTask, linkTasks, startApp } from "fractal-tree/app";
import { workSteps } from "fractal-tree/workflows";
import { setup } from "xstate";
import { countOrders, type Payment, refund, sale } from "./contract.js";

const machine = setup({
  types: { input: {} as Payment, context: {} as Payment, events: {} as { type: "pay" | "refund" } },
}).createMachine({
  context: ({ input }) => input,
  initial: "charging",
  states: {
    charging: { on: { pay: "paid" } },
    // The sale is stored together with this step, so a power cut cannot lose it.
    paid: { entry: enqueueTask(sale, ({ context }) => context), on: { refund: "refunded" } },
    refunded: {},
  },
});
export const order = actorKind("order", machine);

export async function startTill(site: Node, folder: string): Promise<App> {
  const app = await startApp({ name: "till", storage: `file:${join(folder, "till")}`, actors: [order] });
  const orders = app.actors.of(order);

  // A handler can run again after a crash. That is harmless here, because a refunded order ignores the event.
  const payOut = refund.handler(async ({ input }) => {
    await orders.send(input.order, { type: "refund" });
    return `${input.cents} cents for ${input.order}`;
  });
  await app.tasks.work(payOut);

  const count = countOrders.implement(async () => (await orders.count({ state: "paid" })).total);
  await workSteps(app.node, count);

  linkTasks(app, site, { up: [sale], down: [refund, "step:countOrders"] });
  return app;
}
