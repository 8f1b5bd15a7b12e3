/** Workflow runs in every resting state: one release writes them, and another one reads and finishes them. */
import assert from "node:assert/strict";
import type { Workflows } from "../../../src/workflows.js";
import type { Release } from "../entry-points.js";
import { assertMatches, until, WAIT } from "../expectations.js";

export async function writeRuns({ resultOf, variable }: Release, flows: Workflows): Promise<void> {
  flows.register("price", ({ input }) => Number(input) * 10);
  flows.register("ship", () => Promise.reject(new Error("no courier in Zürich")));
  const price = { id: "price", input: variable("count") };
  const ship = { id: "ship", input: resultOf("price") };
  const approval = { id: "approval", signal: "approved", dependencies: ["price"] };
  await flows.define({ name: "quote", steps: [price] });
  const batch = [
    { id: "each", type: "price", map: { over: [1, 2] } },
    { id: "child", workflow: "quote", input: { count: 4 } },
  ];
  await flows.run(batch, { id: "completed", tags: ["eu"], context: { customer: "c7" } });
  await assert.rejects(flows.run([price, ship], { id: "failed", variables: { count: 3 } }));
  for (const id of ["waiting", "paused"]) {
    await flows.start([price, approval, { ...ship, dependencies: ["approval"] }], { id, variables: { count: 3 } });
    await until(async () => (await flows.list({ ids: [id], waitsFor: "signal:approved" })).length === 1);
  }
  await flows.pause("paused");
  await flows.signal("paused", "approved", "while paused");
}

export async function finishRuns(flows: Workflows): Promise<void> {
  const output = { each: [10, 20], child: { price: 40 } };
  assertMatches(await flows.result("completed", WAIT), { status: "completed", output });
  assertMatches(await flows.list({ tag: "eu" }), [{ id: "completed" }]);
  assertMatches(await flows.get("failed"), { status: "failed", steps: { price: { result: 30 } } });
  assert.match(JSON.stringify(await flows.history("failed")), /no courier in Zürich/);

  // Another price shows whether a finished step runs again.
  flows.register("price", ({ input }) => Number(input) * 100);
  flows.register("ship", ({ input }) => `shipped for ${Number(input)}`);
  await flows.rerun("failed");
  await flows.signal("waiting", "approved", "now");
  await flows.resume("paused");
  for (const id of ["failed", "waiting", "paused"]) {
    assertMatches(await flows.result(id, WAIT), { status: "completed", output: { ship: "shipped for 30" } });
  }
  assertMatches(await flows.get("paused"), { steps: { approval: { result: "while paused" } } });
  assertMatches(await flows.run("quote", { variables: { count: 2 }, ...WAIT }), { output: { price: 200 } });
}
