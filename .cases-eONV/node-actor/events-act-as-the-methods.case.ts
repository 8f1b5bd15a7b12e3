// Events sent to node.actor act as fail, recover and stop, with the node's hooks. The runtime's own events are refused.
import { createNode, memoryTransport } from "fractal-tree";
import { waitFor } from "xstate";
import { verdict, within } from "./kit.js";

const logger = { debug() {}, info() {}, warn() {}, error() {} };
const shop = createNode({
  path: "shop",
  transport: memoryTransport(),
  logger,
  backoff: { baseMs: 600_000, maxMs: 600_000 },
});
const reach = (state: "SYNCHRONIZED" | "DISCONNECTED") =>
  waitFor(shop.actor, (snapshot) => snapshot.matches(state), { timeout: 10_000 });
const failures: string[] = [];
let isClosed = false;
shop.on("state.changed", ({ failure }) => void (failure !== null && failures.push(failure)));
shop.onStop("database", () => void (isClosed = true));
await shop.start();
await reach("SYNCHRONIZED");

let refusal = "accepted";
try {
  shop.actor.send({ type: "uplink.lost" } as never);
} catch (error) {
  refusal = (error as Error).name;
}
const afterRefusal = shop.state;

shop.actor.send({ type: "fault.raised", reason: "the disk is full" });
await reach("DISCONNECTED");
shop.actor.send({ type: "recovery.requested" });
await reach("SYNCHRONIZED");
shop.actor.send({ type: "shutdown.requested" });

const saw = [refusal, afterRefusal, failures, await within(15_000, shop.ended), isClosed];
verdict(saw.join() === "InvalidOptionError,SYNCHRONIZED,the disk is full,stopped,true", saw);
