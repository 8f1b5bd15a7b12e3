// The one-sentence explanation of a failed run names the step that failed it, not only an earlier step that was allowed to fail.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting } from "fractal-tree/services";
import { sequential, workflows } from "fractal-tree/workflows";
import { verdict } from "./kit.js";

const shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
await shop.start();
const flows = workflows(shop, {
  executors: {
    recommend: () => Promise.reject(new Error("no suggestions today")),
    ship: () => Promise.reject(new Error("carrier refused")),
  },
});
await flows
  .run(sequential({ id: "recommend", allowFailure: { severity: "info" } }, "ship"), { id: "order" })
  .catch(() => {});
const { explanation } = await flows.explain("order");
verdict(explanation.includes("ship"), explanation);
