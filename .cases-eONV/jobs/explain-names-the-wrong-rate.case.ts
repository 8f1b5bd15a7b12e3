// After a rate limit was raised, new tasks either run at the new rate, or explain does not give the new rate as the reason why they wait.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, tasks } from "fractal-tree/services";
import { verdict, within } from "./kit.js";

const shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
await shop.start();
const queue = tasks(shop);
await queue.work({ sync: () => "done" });

await (
  await queue.create({ type: "sync", rateLimit: { max: 1, perMs: 3_600_000 } })
).result;
await queue.create({ type: "sync", rateLimit: { max: 1, perMs: 3_600_000 } });

// The partner has raised the quota, and the next release says so.
const next = await queue.create({ type: "sync", rateLimit: { max: 100, perMs: 1_000 } });
const outcome = await within(10_000, next.result);
const explanation = (await queue.explain(next.id))?.explanation ?? "";
const namesTheOldRate = /3,?600,?000|hour|\b1 ?h\b|60 min/.test(explanation);
verdict(outcome === "done" || namesTheOldRate, { outcome, explanation });
