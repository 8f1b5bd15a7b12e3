/** Runs one site on simulated hardware. Messages from the parent process stand for a person at the left charger. */
import { connectNats } from "fractal-tree/nats";
import { TREE } from "../contract.js";
import { startSite } from "../site.js";

function install(firmware: string): void {
  if (firmware === "2.0") throw new Error(`firmware ${firmware} failed its self-test`);
}

process.on("disconnect", () => process.exit());
const [id = "", servers = "", folder = ""] = process.argv.slice(2);
const site = await startSite({ id, folder, install, transport: await connectNats({ servers, tree: TREE }) });
process.on("message", ({ name, input }: { name: string; input: unknown }) => {
  void site.command("left", name, input).then((output) => process.send?.({ output }));
});
await Promise.any([site.until("DEGRADED"), site.until("SYNCHRONIZED")]);
process.send?.({ output: "ready" });
