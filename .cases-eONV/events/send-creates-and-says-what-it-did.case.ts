// Two webhooks for an unknown order arrive at once. Each creates it if needed and sends its event; the answers say which of them the machine handled.
import { actorKind, startApp } from "fractal-tree/app";
import { createMachine } from "xstate";
import { verdict } from "./kit.js";

const order = actorKind(
  "order",
  createMachine({
    context: ({ input }: any) => ({ customer: input.customer }),
    initial: "unpaid",
    states: { unpaid: { on: { pay: "paid" } }, paid: {} },
  }),
);
const orders = (await startApp({ name: "shop", storage: "memory", actors: [order] })).actors.of(order);

const webhook = (key: string) =>
  orders.send("o-1", { type: "pay" }, { create: { input: { customer: "ada" } }, idempotencyKey: key });
const answers = await Promise.all([webhook("first"), webhook("second")]);
const saw = answers.map(
  ({ value, context, isHandled, isDuplicate }) => `${value} ${context.customer} ${isHandled} ${isDuplicate}`,
);
verdict(saw.join() === "paid ada true false,paid ada false false", saw);
