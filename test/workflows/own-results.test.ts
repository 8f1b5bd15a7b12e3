import { expect, it } from "vitest";
import { operation, stepType, workflow } from "../../src/app.js";
import { testApp } from "../../src/testing/index.js";

it("gives each caller that waits for a run its own result", async () => {
  const list = stepType("list", operation<null, string[]>());
  const report = workflow("report", operation<Record<string, never>, { rows: string[] }>())
    .step("list", list, () => ({ input: null }))
    .returns(({ resultOf }) => ({ rows: resultOf("list") }));
  const executors = list.implement(() => ["a"]);
  await using app = await testApp({ name: "shop", workflows: { definitions: [report], executors } });
  const runs = app.workflows.of(report);
  const [first, second] = await Promise.all([runs.run({}, { id: "r" }), runs.run({}, { id: "r" })]);
  expect(first.output.rows).toEqual(["a"]);
  expect(first.output.rows).not.toBe(second.output.rows);
});
