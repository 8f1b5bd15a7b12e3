// While runs queue up for an orchestrator, a retry that is due gets its turn: runs that were started after it was due do not pass it for ever.
import { createNode, memoryTransport } from "fractal-tree";
import { postgresState, workflows } from "fractal-tree/workflows";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";
const { connectionString } = await postgresServer();
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
const flows = workflows(node, { state: postgresState({ connectionString }), runsMax: 2 });
let [dueMs, isRetried, passedBy] = [Infinity, false, 0];
flows.register("flaky", ({ attempt }) => {
  if (attempt > 1) return void (isRetried = true);
  dueMs = Date.now() + 6_000;
  throw new Error("busy");
});
flows.register("work", ({ input }) => ((passedBy += Number(Number(input) > dueMs)), sleep(100)));
await flows.start([{ id: "flaky", retry: { initialDelayMs: 6_000, jitter: 0 } }]);
const customer = async () => {
  for (;;) await flows.run([{ id: "work", input: Date.now() }]);
};
for (let count = 0; count < 20; count++) void customer(); // so 18 runs wait at any time
for (const endMs = Date.now() + 40_000; !isRetried && passedBy < 100 && Date.now() < endMs;) await sleep(50);
verdict(isRetried, { isRetried, passedBy });
