// With a retention of 5 ended runs, a steady stream of runs does not fill a store that has room for a hundred.
import { randomBytes } from "node:crypto";
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting } from "fractal-tree/services";
import { workflows } from "fractal-tree/workflows";
import { sleep, verdict, within } from "./kit.js";
const node = createNode({
  path: "shop",
  transport: memoryTransport(),
  ...hosting(memoryLog(), { store: { bytesMax: 4_000_000 } }),
});
await node.start();
let complaint = "";
const flows = workflows(node, { retention: { endedMax: 5 }, onError: (error) => (complaint = String(error)) });
flows.register("scan", () => randomBytes(36_000).toString("base64"));
for (let done = 0; done < 160; done++) {
  const end = await within(
    15_000,
    flows.run([{ id: "scan" }]).then(({ status }) => status, String),
  );
  if (end !== "completed") verdict(false, { done, kept: (await flows.list({ limit: 1_000 })).length, end, complaint });
  await sleep(50);
}
verdict(true, "all have completed");
