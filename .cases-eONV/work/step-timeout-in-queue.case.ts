// Steps that each need a sixth of their timeoutMs do not time out because they had to wait for a free worker.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting } from "fractal-tree/services";
import { workflows, workSteps } from "fractal-tree/workflows";
import { sleep, verdict, within } from "./kit.js";
const node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
let began = 0;
await workSteps(node, { render: () => (began++, sleep(500)) }, { capabilities: ["gpu"], slots: 1 });
const pages = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10];
const run = workflows(node).run([{ id: "render", needs: ["gpu"], timeoutMs: 3_000, map: { over: pages } }]);
const end = await within(
  40_000,
  run.then(({ status }) => status, String),
);
verdict(end === "completed", { began, end });
