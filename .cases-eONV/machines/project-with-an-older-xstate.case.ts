// In a project that has XState 5.18, an action does not run for an event that is refused, or the machine is refused for its XState version.
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors } from "fractal-tree/actors";
import { scratchFolder, verdict } from "./kit.js";

const project = scratchFolder();
writeFileSync(join(project, "package.json"), '{ "type": "module" }');
execFileSync("npm", ["install", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund", "xstate@5.18.2"], {
  cwd: project,
});
const { assign, createMachine } = createRequire(join(project, "index.js"))("xstate");

let receipts = 0;
const machine = createMachine({
  context: { cents: 0 },
  on: {
    pay: {
      actions: [
        () => receipts++,
        assign({ cents: ({ event }: { event: { amount: string } }) => Number(event.amount) }),
      ],
    },
  },
});
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
try {
  const order = actorKind("order", machine);
  await actors(node).host([order]);
  const orders = actors(node).of(order);
  await orders.create("o-1");
  const refusal = await orders.send("o-1", { type: "pay", amount: "five" }).then(
    () => "accepted",
    (error) => error.code,
  );
  verdict(receipts === 0, { refusal, receipts });
} catch (error) {
  verdict(/xstate/i.test(String(error)), String(error));
}
