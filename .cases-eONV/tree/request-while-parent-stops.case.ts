// A child's handler asks upward, idempotently, while its parent stops: the stop takes as long as without.
import { createNode, memoryTransport, type Node } from "fractal-tree";
import { sleep, verdict } from "./kit.js";
const transport = memoryTransport();
let child: Node;
const work = async (): Promise<unknown> => {
  await sleep(300);
  return child.request("save", 1, { idempotent: true }).catch((error) => error.code);
};
const p = createNode({
  path: "p",
  transport,
  requests: { save: () => "saved" },
  children: [
    {
      id: "c",
      start: (here) => (child = createNode({ path: here.path, transport: here.transport, commands: { work } })),
    },
  ],
});
await p.start();
await p.until("SYNCHRONIZED");
void p.tryCommand("c", "work");
await sleep(50);
const beganMs = performance.now();
await p.stop();
const tookMs = Math.round(performance.now() - beganMs);
verdict(tookMs < 1_000, tookMs);
