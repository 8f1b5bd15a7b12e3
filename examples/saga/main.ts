// A workflow that charges a customer, waits for a review, and then ships or refunds. It needs no server.
import { HandlerError, operation, payload, startApp, stepType, workflow } from "fractal-tree/app";

const charge = stepType("charge", operation<{ cents: number }, { paymentId: string }>());
const refund = stepType("refund", operation<{ paymentId: string }, void>());
const decline = stepType("decline", operation<void, void, { DECLINED: { retry: boolean } }>());
const ship = stepType("ship", operation<string, string>());

const order = workflow("order", operation<{ cents: number; city: string }, { parcel: string }>())
  .step("pay", charge, ({ variable }) => ({ input: { cents: variable("cents") }, undo: refund }))
  .firstOf(
    "review",
    { approved: payload<{ by: string }>(), rejected: payload() },
    { dependencies: ["pay"], timeoutMs: 86_400_000 },
  )
  .step("decline", decline, { when: { review: ["rejected", "timeout"] } })
  .step("ship", ship, ({ variable }) => ({ input: variable("city"), when: { review: "approved" } }))
  .returns(({ resultOf }) => ({ parcel: resultOf("ship") }));

const executors = {
  ...charge.implement(({ input }) => ({ paymentId: `pay-${input.cents}` })),
  ...refund.implement(({ input }) => console.log("refund", input.paymentId)),
  ...decline.implement(() => Promise.reject(new HandlerError("DECLINED", { details: { retry: false } }))),
  ...ship.implement(({ input }) => `parcel to ${input}`),
};
await using app = await startApp({ name: "shop", storage: "memory", logger: "silent", workflows: { executors } });

const orders = app.workflows.of(order);
const first = await orders.start({ cents: 500, city: "Oslo" });
await orders.signal(first, "approved", { by: "ada" });
console.log((await orders.result(first)).output.parcel); // → parcel to Oslo

const second = await orders.start({ cents: 900, city: "Lima" });
await orders.signal(second, "rejected");
const error = await orders.result(second).catch((thrown: unknown) => thrown); // → refund pay-900
const failure = orders.failureOf(error);
if (failure?.code === "DECLINED") console.log(failure.details); // → { retry: false }
