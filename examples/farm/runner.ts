// A runner's process. Its argument is its name. It keeps running while the coordinator is away.
import { createNode, stopOnSignals } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { runner } from "./dispatch.js";
import { DISPATCHER } from "./pipeline.js";

const [name = "r1"] = process.argv.slice(2);
const transport = await connectNats({ servers: process.env["NATS_URL"] ?? "nats://127.0.0.1:4222", tree: "farm" });
const node = createNode({ path: `${DISPATCHER}.${name}`, transport, ...runner });
stopOnSignals(node);
await node.start();
await node.ended;
await transport.close();
