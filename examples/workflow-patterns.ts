/**
 * Teaches: sequential, parallel and diamond workflows; a retry, a timeout that is allowed, a failure, a re-run and a rollback.
 *
 *   npm run build && npx tsx examples/workflow-patterns.ts
 */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting } from "fractal-tree/services";
import { diamond, parallel, sequential, workflows } from "fractal-tree/workflows";

const node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
const flows = workflows(node);

// Each result shows what its step was given.
for (const type of ["A", "B", "C", "D"]) {
  flows.register(
    type,
    ({ previousResults }) => `${type}(${previousResults.map(({ result }) => String(result)).join(" ")})`,
  );
}
console.log("sequential", (await flows.run(sequential("A", "B", "C"))).output);
console.log("parallel", (await flows.run(parallel("A", "B", "C"))).output);
console.log("diamond", (await flows.run(diamond("A", ["B", "C"], "D"))).output);

flows.register("flaky", ({ attempt }) => (attempt < 3 ? Promise.reject(new Error("busy")) : `attempt ${attempt}`));
console.log("retry", (await flows.run([{ id: "flaky", retry: { maxAttempts: 5, initialDelayMs: 10 } }])).output);

flows.register("slow", ({ signal }) => sleep(3_600_000, null, { signal }));
const { status, steps } = await flows.run(parallel("A", { id: "slow", timeoutMs: 20, allowFailure: true }));
console.log(`${status}, although ${steps["slow"]?.error?.message}`);

await flows.run(sequential("A", "flaky", "C"), { id: "r1" }).catch((error: unknown) => console.log(String(error)));
flows.register("flaky", () => "mended");
console.log("re-run of", (await flows.rerun("r1")).reset, (await flows.result("r1")).output);

await flows.rollback("r1", 2);
console.log((await flows.explain("r1")).explanation);
await node.stop();
