// A node that runs the tasks of root.ts.
import { createNode, stopOnSignals } from "fractal-tree";
import { type RunningTask, tasks } from "fractal-tree/services";
import { transport } from "./connect.js";

const mailer = createNode({ path: "shop.mailer", transport });
stopOnSignals(mailer);
await mailer.start();
await tasks(mailer).work({
  sendReceipt: ({ input }: RunningTask<{ order: number }>) => console.log(`sent the receipt for order ${input.order}`),
});
await mailer.ended;
await transport.close();
