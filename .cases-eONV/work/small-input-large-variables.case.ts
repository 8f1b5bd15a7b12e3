// A step that is mapped over a list of 100 KB runs at workers: the input of each element is only 2 KB.
import { randomBytes } from "node:crypto";
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting } from "fractal-tree/services";
import { variable, workflows, workSteps } from "fractal-tree/workflows";
import { verdict, within } from "./kit.js";
const node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
await workSteps(node, { index: ({ input }) => String(input).length }, { capabilities: ["search"], slots: 4 });
const articles = Array.from({ length: 50 }, () => randomBytes(1_500).toString("base64"));
const run = workflows(node).run([{ id: "index", needs: ["search"], map: { over: variable("articles") } }], {
  variables: { articles },
});
const end = await within(
  40_000,
  run.then(({ status }) => status, String),
);
verdict(end === "completed", end);
