// A site that sends sales up, and pays the refunds that come down. It starts and sells without head office.
import { createNode } from "fractal-tree";
import { linkTasks, startApp } from "fractal-tree/app";
import { connectNats } from "fractal-tree/nats";
import { nats, refund, sale } from "./contract.js";

const payOut = refund.handler(({ input }) => `paid ${input.cents} cents`);
const app = await startApp({ name: "shop", storage: "file:./site-data", tasks: payOut });

async function joinHeadOffice(): Promise<void> {
  const transport = await connectNats({ ...nats, waitOnFirstConnect: true });
  const site = createNode({ path: "hq.s17", transport, autonomous: true });
  await site.start();
  linkTasks(app, site, { up: [sale], down: [refund] });
}
joinHeadOffice().catch(console.error); // Not awaited, because it waits until NATS can be reached.

await app.tasks.create(sale, { cents: 250 }); // Resolves once the sale is on the site's disk.
console.log("sold");
