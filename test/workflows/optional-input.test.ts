/** An optional field of a declared workflow's input, to which a step refers. */
import { expect, it } from "vitest";
import { z } from "zod";
import { operation } from "../../src/index.js";
import { stepType, workflow } from "../../src/workflows.js";
import { MINUTE, scheduledTree } from "../schedules/kit.js";
import { openStage } from "./conformance/stage.js";
import { openStore } from "./features/store-backend.js";

const report = stepType("report", operation<string | null, string | null>());
const input = z.object({ cents: z.number(), coupon: z.string().optional() });
const order = workflow("order", operation({ input, output: z.object({ coupon: z.string().nullable() }) }))
  .step("price", report, ({ variable }) => ({ input: variable("coupon") }))
  .returns(({ resultOf }) => ({ coupon: resultOf("price") }));
const executors = report.implement((context) => context.input);

it("may be left out of a run and its re-run, while the schema's required fields may not", async () => {
  const { flows } = await openStage(openStore, { executors });
  const orders = flows.of(order);
  await flows.check(order, { variables: { cents: 5 } });
  const { id, output, variables } = await orders.run({ cents: 5 });
  expect([output, variables]).toEqual([{ coupon: null }, { cents: 5 }]);
  await orders.rerun(id, { from: "price" });
  expect((await orders.result(id)).output).toEqual({ coupon: null });
  await expect(orders.run({} as never)).rejects.toThrow("valid by its schema");
});

it("may be left out of a child's input", async () => {
  const { flows } = await openStage(openStore, { executors });
  const parent = workflow("parent", operation<void, { coupon: string | null }>())
    .step("order", order, { input: { cents: 5 } })
    .returns(({ resultOf }) => resultOf("order"));
  expect((await flows.of(parent).run()).output).toEqual({ coupon: null });
});

it("may be left out of a schedule's variables", async () => {
  const tree = await scheduledTree();
  await tree.world.settle(
    tree.timetable.declare("orders", { everyMs: MINUTE, workflow: order, variables: { cents: 5 } }),
  );
  await tree.toNextMinute();
  expect(tree.fired).toMatchObject([{ input: null }]);
});

it("may be left out of an untyped run only with allowMissingVariables", async () => {
  const { flows } = await openStage(openStore, { executors });
  await expect(flows.run(order.definition)).rejects.toThrow("coupon");
  expect((await flows.run(order.definition, { allowMissingVariables: true })).output).toEqual({ coupon: null });
});
