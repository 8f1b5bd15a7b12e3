// When an actor enters a state with `fromWorkflow` again, the undo of the cancelled run does not take back what the new run has just done.
import { actorKind, fromWorkflow, operation, startApp, stepType, workflow } from "fractal-tree/app";
import { setup } from "xstate";
import { quiet, until } from "./handoffs-kit.js";
import { sleep, verdict } from "./kit.js";

const [hold, free] = [stepType("hold", operation<void, void>()), stepType("free", operation<void, void>())];
const label = stepType("label", operation<void, void>());
const shipping = workflow("shipping", operation<{}, void>())
  .step("hold", hold, () => ({ undo: free }))
  .step("label", label, () => ({ dependencies: ["hold"] }))
  .build();
const machine = setup({ actors: { ship: fromWorkflow(shipping) } }).createMachine({
  initial: "shipping",
  states: {
    shipping: {
      invoke: { src: "ship", input: {}, onDone: "ready" },
      on: { changeAddress: { target: "shipping", reenter: true } },
    },
    ready: {},
  },
});
const order = actorKind("order", machine);

const calls: string[] = [];
let labels = 0;
const executors = {
  ...hold.implement(() => void calls.push("hold")),
  ...free.implement(() => void calls.push("free")),
  ...label.implement(() => (labels++ === 0 ? sleep(5_000) : undefined)),
};
const app = await startApp({
  name: "shop",
  storage: "memory",
  actors: [order],
  workflows: { executors },
  logger: quiet,
});
const orders = app.actors.of(order);

await orders.create("o-1");
await until("the first run prints its label", () => labels === 1);
await orders.send("o-1", { type: "changeAddress" });
await orders.until("o-1", "ready", { timeoutMs: 60_000 });
await until("the first run is undone", () => calls.includes("free"));
verdict(calls.at(-1) === "hold", { actor: "ready", calls });
