// The workflow: pay, wait for approval, give the customer a day to cancel, ship. A failure or a cancel refunds.
import { operation, payload, stepType, workflow } from "fractal-tree/app";
import { z } from "zod";

export const DAY = 86_400_000;

export const Order = z.object({ id: z.string().min(1).max(64), email: z.email(), cents: z.int32().positive() });
export const charge = stepType("charge", operation<number, number>());
export const refund = stepType("refund", operation<number, void>());
export const decline = stepType("decline", operation<void, void>());
export const ship = stepType("ship", operation<void, void>());
export const notify = stepType("notify", operation<string, void>());
export const order = workflow("order", operation({ input: Order, output: z.void() }))
  .step("pay", charge, ({ variable }) => ({ input: variable("cents"), retry: { maxAttempts: 5 }, undo: refund }))
  .firstOf("decision", { approved: payload(), rejected: payload() }, { dependencies: ["pay"], timeoutMs: 3 * DAY })
  .step("decline", decline, { when: { decision: ["rejected", "timeout"] } })
  .sleep("coolOff", DAY, { when: { decision: "approved" } })
  .step("ship", ship, { dependencies: ["coolOff"] })
  .step("notify", notify, ({ variable }) => ({ dependencies: ["ship"], input: variable("email") }))
  .build();
