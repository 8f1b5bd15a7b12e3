// A child run that an operator has re-run still belongs to its actor: when the actor is deleted, it ships nothing and refunds the payment.
import { actorKind, fromWorkflow, operation, startApp, stepType, workflow } from "fractal-tree/app";
import { setup } from "xstate";
import { sleep, verdict } from "./kit.js";

const [pay, refund, book, ship] = ["pay", "refund", "book", "ship"].map((name) =>
  stepType(name, operation<any, any>()),
) as [any, any, any, any];
const booking = workflow("booking", operation<{}, void>())
  .step("pay", pay, { undo: refund })
  .step("book", book, { dependencies: ["pay"] })
  .sleep("packing", 5_000, { dependencies: ["book"] })
  .step("ship", ship, { dependencies: ["packing"] })
  .build();
const checkout = workflow("checkout", operation<{}, void>()).step("booking", booking, { input: {} }).build();
const machine = setup({ actors: { checkout: fromWorkflow(checkout) } }).createMachine({
  invoke: { src: "checkout", input: {} },
});
const order = actorKind("order", machine);

const effects: string[] = [];
let isDown = true;
const note = (name: string) => () => (effects.push(name), null);
const executors = {
  pay: note("pay"),
  refund: note("refund"),
  ship: note("ship"),
  book: () => (isDown ? Promise.reject(new Error("down")) : null),
};
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const app = await startApp({
  name: "shop",
  storage: "memory",
  logger,
  actors: [order],
  workflows: { definitions: [checkout, booking], executors },
});

await app.actors.of(order).create("o-1");
while ((await app.workflows.list({ status: "failed" })).length < 2) await sleep(100);
isDown = false;
const [child] = await app.workflows.list({ name: "booking" });
// To reject the re-run of a child, and to point to its parent, is right too.
const rerun = await app.workflows.rerun(child!.id).then(() => "accepted", String);
await sleep(1_000);
await app.actors.of(order).delete("o-1");
await sleep(9_000);

const count = (name: string) => effects.filter((each) => each === name).length;
verdict(count("ship") === 0 && count("pay") === count("refund"), { rerun, effects });
