// A re-run of a failed run does not charge again because the charge is in a child workflow: that step is kept, or has the same idempotencyKey.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting } from "fractal-tree/services";
import { sequential, workflows } from "fractal-tree/workflows";
import { verdict, within } from "./kit.js";
const node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
const flows = workflows(node);
const charges = new Set<string>();
let isCarrierUp = false;
flows.register("charge", ({ idempotencyKey }) => void charges.add(idempotencyKey));
flows.register("ship", () => (isCarrierUp ? "shipped" : Promise.reject(new Error("the carrier is down"))));
await flows.define({ name: "order", steps: sequential("charge", "ship") });
const id = await flows.start([{ id: "order", workflow: "order" }]);
await flows.result(id).catch(String);
isCarrierUp = true;
await flows.rerun(id);
const end = await within(
  20_000,
  flows.result(id).then(({ status }) => status, String),
);
verdict(end === "completed" && charges.size === 1, { end, charges: [...charges] });
