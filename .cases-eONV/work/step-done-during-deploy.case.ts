// A step that its worker finished in time, while no orchestrator was up, counts as completed: the next orchestrator takes its result.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting } from "fractal-tree/services";
import { workflows, workSteps } from "fractal-tree/workflows";
import { sleep, verdict, within } from "./kit.js";
const node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
let [calls, finish] = [0, () => {}];
await workSteps(
  node,
  { charge: () => (calls++, new Promise((resolve) => (finish = () => resolve("paid")))) },
  { capabilities: ["bank"] },
);
const before = workflows(node);
const id = await before.start([{ id: "charge", needs: ["bank"], timeoutMs: 8_000 }]);
while (calls === 0) await sleep(20);
await before.close();
finish();
await sleep(9_000);
const end = await within(
  20_000,
  workflows(node, {})
    .result(id)
    .then(({ output }) => output["charge"], String),
);
verdict(end === "paid" && calls === 1, { calls, end });
