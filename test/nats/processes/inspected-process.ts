/** One node of a tree whose processes share an inspector. The caller makes a call for each message from the test. */
import { createWebSocketInspector } from "@statelyai/inspect";
import { createNode, pool } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { createMachine } from "xstate";

const [path = "", servers = "", url = ""] = process.argv.slice(2);
const inspector = createWebSocketInspector({ url });
const transport = await connectNats({ servers, tree: "acme" });
const machine = createMachine({ id: "pump", invoke: { id: "valve", src: createMachine({}) } });
const role = path === "shop" ? { children: [pool("orders", { direct: true })] } : { machine };
const node = createNode({ path, transport, inspect: inspector.inspect, commands: { place: () => "placed" }, ...role });
await node.start();
await node.until("SYNCHRONIZED");

process.on("message", (message) => {
  // The inspector sends each event from a timer, so this marker follows all earlier events.
  if (message === "flush") setTimeout(() => inspector.event(path, "flushed"), 0);
  else void node.call("shop.orders", "place").then((result) => process.send?.(String(result)));
});
process.on("disconnect", () => process.exit());
process.send?.("ready");
