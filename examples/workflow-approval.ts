/**
 * Teaches: a run in PostgreSQL that outlives its process. The first call starts an order, which waits for a person; the second one approves it.
 *
 *   export DATABASE_URL=postgresql://localhost/shop
 *   npm run build && npx tsx examples/workflow-approval.ts && npx tsx examples/workflow-approval.ts
 */
import { createNode, memoryTransport } from "fractal-tree";
import { postgresState, sequential, variable, workflows } from "fractal-tree/workflows";

const state = postgresState({ connectionString: process.env["DATABASE_URL"] ?? "postgresql://localhost/shop" });
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
const flows = workflows(node, { state });

flows.register("pay", ({ runId, input, write }) => {
  write({ text: "select pg_advisory_xact_lock(1)" }); // two processes must not create the table at once
  write({ text: "create table if not exists example_payments (run text, cents integer)" });
  write({ text: "insert into example_payments values ($1, $2)", values: [runId, input] }); // once, whatever is killed
  return input;
});
const order = await flows.define({
  name: "order",
  steps: sequential({ id: "approve", signal: "approval" }, { id: "pay", input: variable("cents") }),
});

const [waiting] = await flows.list({ name: "order", waitsFor: "signal:approval" });
if (waiting === undefined) {
  const id = await flows.start(order, { variables: { cents: 4_200 } });
  console.log((await flows.explain(id)).explanation);
} else {
  await flows.signal(waiting.id, "approval", true, { by: "ada" });
  const { steps } = await flows.result(waiting.id);
  console.log(`${steps["approve"]?.by} has approved; paid:`, steps["pay"]?.result);
}
await node.stop();
await state.close();
