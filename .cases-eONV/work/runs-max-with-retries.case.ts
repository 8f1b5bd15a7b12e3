// An orchestrator with runsMax 5 has at most 5 runs at work, also when a service was down and their steps are tried again.
import { createNode, memoryTransport } from "fractal-tree";
import { postgresState, workflows } from "fractal-tree/workflows";
import { sleep, verdict, within } from "./kit.js";
import { postgresServer } from "./postgres.js";
const { connectionString } = await postgresServer();
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
const flows = workflows(node, { state: postgresState({ connectionString }), runsMax: 5 });
let [atWork, most] = [0, 0];
flows.register("convert", async ({ attempt }) => {
  if (attempt === 1) throw new Error("the service is down");
  most = Math.max(most, ++atWork);
  await sleep(1_000);
  atWork--;
});
const end = await within(
  45_000,
  Promise.all(Array.from({ length: 40 }, () => flows.run([{ id: "convert", retry: {} }]))),
);
verdict(end !== "late" && most <= 5, { most, isLate: end === "late" });
