// A server is reloaded with a smaller max_payload while a large command is under way: that command ends as not started, nothing else happens.
import { createNode, memoryTransport, type Transport } from "fractal-tree";
import { verdict, within } from "./kit.js";
const inner = memoryTransport();
let max = 1_048_576;
const transport: Transport = {
  namespace: inner.namespace,
  tree: inner.tree,
  get maxPayloadBytes() {
    return max;
  },
  get connected() {
    return inner.connected;
  },
  close: () => inner.close(),
  publish(subject, bytes, options) {
    if (bytes.length > max) throw Object.assign(new Error("too large"), { code: "PAYLOAD_TOO_LARGE" });
    inner.publish(subject, bytes, options);
  },
  subscribe: (subject, listener) => inner.subscribe(subject, listener),
  onConnection: (listener) => inner.onConnection(listener),
};
const p = createNode({ path: "p", transport, children: [{ id: "c" }] });
const c = createNode({ path: "p.c", transport, commands: { length: (text: string) => text.length } });
await Promise.all([p.start(), c.start()]);
await p.until("SYNCHRONIZED");
const large = within(5_000, p.tryCommand("c", "length", "z".repeat(500_000)));
max = 65_536;
const outcome = await large;
const small = await p.tryCommand("c", "length", "abc", { timeoutMs: 2_000 });
verdict(outcome !== "late" && outcome.status === "notStarted" && small.status === "completed", [outcome, small.status]);
