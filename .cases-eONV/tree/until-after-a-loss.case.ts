// A command's child failed; who then waits for SYNCHRONIZED gets a tree that works.
import { createNode, memoryTransport, type Node } from "fractal-tree";
import { sleep, verdict } from "./kit.js";
let child: Node;
const commands = { hang: () => new Promise(() => {}), ping: () => "pong" };
const p = createNode({
  path: "p",
  transport: memoryTransport(),
  children: [{ id: "c", start: ({ path, transport }) => (child = createNode({ path, transport, commands })) }],
});
await p.start();
await p.until("SYNCHRONIZED");
const lost = p.tryCommand("c", "hang");
await sleep(50);
child!.fail("x");
await lost;
await p.until("SYNCHRONIZED");
const outcome = await p.tryCommand("c", "ping");
verdict(outcome.status === "completed", outcome.status === "completed" || outcome.error.code);
