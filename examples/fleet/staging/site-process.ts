/** Runs one site on simulated hardware. Messages from the parent process stand for a customer at the left charger. */
import { connectNats } from "fractal-tree/nats";
import { type Payment, TREE } from "../contract.js";
import { startSite } from "../site.js";
import { order, startTill } from "../till.js";

function install(firmware: string): void {
  if (firmware === "2.0") throw new Error(`firmware ${firmware} failed its self-test`);
}

process.on("disconnect", () => process.exit());
const [id = "", servers = "", folder = ""] = process.argv.slice(2);
const site = await startSite({ id, folder, install, transport: await connectNats({ servers, tree: TREE }) });
const till = await startTill(site, folder);

async function sell(payment: Payment): Promise<void> {
  await till.actors.of(order).send(payment.order, { type: "pay" }, { create: { input: payment } });
}

process.on("message", ({ name, input }: { name: string; input: unknown }) => {
  const done = name === "sell" ? sell(input as Payment) : site.command("left", name, input);
  void done.then((output) => process.send?.({ output }));
});
await Promise.any([site.until("DEGRADED"), site.until("SYNCHRONIZED")]);
process.send?.({ output: "ready" });
