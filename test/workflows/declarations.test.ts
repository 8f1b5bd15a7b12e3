/** Declared workflows: what compiles, what does not, and what their schemas reject. `tsc` checks the type assertions. */
import { describe, expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import { HandlerError, operation } from "../../src/index.js";
import {
  payload,
  resultOf as untypedResultOf,
  serveSteps,
  stepType,
  workflow,
  type Workflows,
} from "../../src/workflows.js";
import { openStage } from "./conformance/stage.js";
import { openStore } from "./features/store-backend.js";

interface Order {
  readonly cents: number;
  readonly address: { readonly city: string };
  readonly lines: readonly { readonly sku: string }[];
  readonly coupon?: string;
}

const charge = stepType(
  "charge",
  operation<{ cents: number }, { paymentId: string }, { DECLINED: { left: number } }>(),
);
const refund = stepType("refund", operation<{ paymentId: string }, void>());
const reserve = stepType("reserve", operation<string, { slot: number }>());
const release = stepType("release", operation<{ sku: string; slot: number }, void>());
const ship = stepType("ship", operation<{ city: string; by: string }, string>());
const decline = stepType("decline", operation<void, void, { REJECTED: { why: string } }>());

const paid = workflow("order", operation<Order, { paymentId: string; slots: readonly { slot: number }[] }>()).step(
  "pay",
  charge,
  ({ variable }) => ({ input: { cents: variable("cents") }, undo: refund }),
);
const decided = paid
  .map(
    "hold",
    reserve,
    ({ variable }) => variable("lines"),
    ({ item }) => ({ dependencies: ["pay"], input: item("sku"), map: { nameBy: "sku", maxParallel: 1 } }),
  )
  .undo(release, ({ item, result }) => ({ input: { sku: item("sku"), slot: result("slot") } }))
  .firstOf(
    "decision",
    { approved: z.object({ by: z.string().min(1) }), rejected: payload() },
    { dependencies: ["hold"], timeoutMs: 60_000 },
  );
const order = decided
  .step("decline", decline, { when: { decision: ["rejected", "timeout"] } })
  .sleep("coolOff", 1, { when: { decision: "approved" } })
  .step("ship", ship, ({ variable }) => ({
    dependencies: ["coolOff"],
    input: { city: variable("address", "city"), by: "van" },
  }))
  .returns(({ resultOf }) => ({ paymentId: resultOf("pay", "paymentId"), slots: resultOf("hold") }));

const INPUT: Order = { cents: 500, address: { city: "Oslo" }, lines: [{ sku: "a" }, { sku: "b" }] };

async function shop() {
  const undone: unknown[] = [];
  const executors = {
    ...charge.implement(({ input }) => ({ paymentId: `pay-${input.cents}` })),
    ...refund.implement(({ input }) => void undone.push(input)),
    ...reserve.implement(({ input }) => ({ slot: input.charCodeAt(0) })),
    ...release.implement(({ input }) => void undone.push(input)),
    ...decline.implement(() => Promise.reject(new HandlerError("REJECTED", { details: { why: "fraud" } }))),
  };
  const stage = await openStage(openStore, { executors });
  stage.flows.register(ship, ({ input }) => `${input.by} to ${input.city}`);
  return { ...stage, orders: stage.flows.of(order), undone };
}

describe("a declared workflow", () => {
  it("runs with typed results and the version that define gave it", async () => {
    const { flows, orders } = await shop();
    await flows.define(order);
    const id = await orders.start(INPUT);
    await orders.signal(id, "approved", { by: "ada" });
    const { output, steps, definitionVersion } = await orders.result(id);
    expect(output).toEqual({ paymentId: "pay-500", slots: [{ slot: 97 }, { slot: 98 }] });
    expect([steps.ship.result, steps.decline.status, definitionVersion]).toEqual(["van to Oslo", "skipped", 1]);
    expectTypeOf(output.paymentId).toEqualTypeOf<string>();
    expectTypeOf(steps.pay.result).toEqualTypeOf<{ paymentId: string } | undefined>();
    const decision = steps.decision.result;
    expect(decision?.signal === "approved" && decision.value.by).toBe("ada");
  });

  it("reports a step's declared error, and undoes with typed inputs", async () => {
    const { orders, undone } = await shop();
    const id = await orders.start(INPUT);
    await orders.signal(id, "rejected");
    const failure = orders.failureOf(await orders.result(id).catch((error: unknown) => error));
    expect(failure?.code === "REJECTED" && failure.details.why).toBe("fraud");
    expect(undone).toEqual([{ sku: "b", slot: 98 }, { sku: "a", slot: 97 }, { paymentId: "pay-500" }]);
    expect(orders.failureOf(new Error("other"))).toBeUndefined();
  });

  it("runs as a child, whose output and errors the parent gets", async () => {
    const { flows } = await shop();
    const child = workflow("child", operation<{ cents: number }, { id: string }>())
      .step("pay", charge, ({ variable }) => ({ input: { cents: variable("cents") } }))
      .returns(({ resultOf }) => ({ id: resultOf("pay", "paymentId") }));
    const parent = flows.of(
      workflow("parent", operation<void, { id: string }>())
        .step("sub", child, { input: { cents: 7 } })
        .returns(({ resultOf }) => resultOf("sub")),
    );
    expect((await parent.run()).output).toEqual({ id: "pay-7" });
    flows.register(charge, () => Promise.reject(new HandlerError("DECLINED", { details: { left: 3 } })));
    const failure = parent.failureOf(await parent.run().catch((error: unknown) => error));
    expect(failure?.code === "DECLINED" && failure.details.left).toBe(3);
  });

  it("validates and transforms by its schemas, also at another node", async () => {
    const { flows, orders, join } = await shop();
    const half = stepType("half", operation({ input: z.coerce.number().max(10), output: z.number().int() }));
    serveSteps(
      await join("worker"),
      half.implement(({ input }) => input / 2),
    );
    const declared = workflow(
      "halves",
      operation({ input: z.object({ n: z.number().default(4) }), output: z.object({ half: z.number().positive() }) }),
    )
      .step("half", half, ({ variable }) => ({ input: variable("n"), node: "shop.worker", retry: {} }))
      .returns(({ resultOf }) => ({ half: resultOf("half") }));
    const halves = flows.of(declared);
    const codeOf = (n: number) => halves.run({ n }).catch((error: unknown) => halves.failureOf(error)?.code);
    expect((await halves.run({})).output).toEqual({ half: 2 });
    expect([await codeOf(12), await codeOf(3)]).toEqual(["INVALID_INPUT", "INVALID_RESULT"]);
    await expect(halves.run({ n: 0 })).rejects.toThrow("its output is invalid: half: ");
    await expect(halves.start({ n: "4" as never })).rejects.toThrow("input must be valid by its schema (n: ");
    await expect(flows.check(declared, { variables: { n: "4" } })).rejects.toThrow("valid by its schema");
    const id = await orders.start(INPUT);
    await expect(orders.signal(id, "approved", { by: "" })).rejects.toThrow("value must be valid by its schema (by: ");
    await expect(halves.get(id)).rejects.toThrow("belongs to the workflow order, not halves");
  });

  it("is rejected where it is declared, with the field and the rule", async () => {
    const { flows } = await shop();
    const empty = workflow("w", operation());
    expect(() => empty.sleep("nap", -1).build()).toThrow("workflow.steps[nap].sleep must be a duration of 0 to");
    expect(() =>
      empty
        .step("a", decline)
        .undo(decline, { retry: { maxAttempts: 0 } })
        .build(),
    ).toThrow("workflow.steps[a].undo.retry.maxAttempts must be");
    expect(() => empty.step("a", "decline" as unknown as typeof decline)).toThrow(
      "type must be what stepType() returns",
    );
    expect(() => flows.of(empty as never)).toThrow("ends in returns() or build()");
    await expect(flows.start(order as never)).rejects.toThrow("of(workflow).start(input)");
  });
});

/** Never called: each line must fail to compile. */
export async function doesNotCompile(flows: Workflows): Promise<void> {
  const orders = flows.of(order);
  // @ts-expect-error -- wrong input
  await orders.start({ ...INPUT, cents: "5" });
  // @ts-expect-error -- the untyped call does not take a declaration
  await flows.start(order);
  // @ts-expect-error -- unknown signal
  await orders.signal("id", "aproved", { by: "ada" });
  // @ts-expect-error -- missing value
  await orders.signal("id", "approved");
  // @ts-expect-error -- unknown step
  await orders.rerun("id", { from: "pya" });
  // @ts-expect-error -- wrong result
  await orders.updateStep("id", "pay", { status: "completed", result: { paymentId: 1 } });
  // @ts-expect-error -- unknown step
  void (await orders.get("id")).steps.pya;
  // @ts-expect-error -- wrong result of an executor
  flows.register(charge, () => ({ paymentId: 1 }));
  // @ts-expect-error -- wrong result of an executor
  charge.implement(() => "paid");
  // @ts-expect-error -- unknown dependency
  paid.step("x", decline, { dependencies: ["pya"] });
  // @ts-expect-error -- duplicate id
  paid.step("pay", decline);
  // @ts-expect-error -- missing input
  paid.step("x", refund);
  // @ts-expect-error -- unknown step in resultOf
  paid.step("x", refund, ({ resultOf }) => ({ input: resultOf("pya") }));
  // @ts-expect-error -- unknown path
  paid.step("x", refund, ({ resultOf }) => ({ input: { paymentId: resultOf("pay", "id") } }));
  // @ts-expect-error -- a reference to the wrong type
  paid.step("x", refund, ({ variable }) => ({ input: { paymentId: variable("cents") } }));
  // @ts-expect-error -- a missing variable is null
  paid.step("x", refund, ({ variable }) => ({ input: { paymentId: variable("coupon") } }));
  // @ts-expect-error -- an unchecked reference
  paid.step("x", refund, { input: untypedResultOf("pya") });
  // @ts-expect-error -- the undo does not take the step's result
  paid.step("x", reserve, { input: "a", undo: refund });
  // @ts-expect-error -- the undo does not take the step's result
  paid.step("x", reserve, { input: "a" }).undo(refund);
  // @ts-expect-error -- unknown signal in when
  decided.step("x", decline, { when: { decision: "aproved" } });
  // @ts-expect-error -- pay is no firstOf step
  decided.step("x", decline, { when: { pay: "approved" } });
  // @ts-expect-error -- not a time
  paid.sleep("x", ({ variable }) => variable("address"));
  // @ts-expect-error -- incomplete output
  paid.returns(({ resultOf }) => ({ paymentId: resultOf("pay", "paymentId") }));
  // @ts-expect-error -- the result is missing
  paid.build();
}

it("a step with a trigger rule must accept null for a result, which a skipped step does not have", () => {
  const note = stepType("note", operation<{ paymentId: string | null; cents: number }, void>());
  const joined = paid.step("note", note, ({ resultOf, variable }) => ({
    input: { paymentId: resultOf("pay", "paymentId"), cents: variable("cents") },
    trigger: "none_failed",
  }));
  paid.step("back", refund, ({ resultOf }) => ({ input: resultOf("pay"), trigger: "all_success" }));
  // @ts-expect-error The payment may have been skipped.
  paid.step("back", refund, ({ resultOf }) => ({ input: resultOf("pay"), trigger: "none_failed" }));
  // @ts-expect-error So may a part of it.
  paid.map("back", refund, [1], ({ resultOf }) => ({
    input: { paymentId: resultOf("pay", "paymentId") },
    trigger: "always",
  }));
  expect(joined).toBeDefined();
});
