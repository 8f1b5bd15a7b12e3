// After an outage, retrying all dead tasks of a type runs those that actors still wait for. It does not run the old task of an actor that took `onError` and has since paid with a new one.
import { actorKind, fromTask, operation, startApp, task } from "fractal-tree/app";
import { setup } from "xstate";
import { quiet, until } from "./handoffs-kit.js";
import { sleep, verdict } from "./kit.js";

const charge = task("charge", operation<string, void>(), { retry: { maxAttempts: 1 } });
const base = setup({ actors: { charge: fromTask(charge) } });
const order = actorKind(
  "order",
  base.createMachine({
    initial: "charging",
    states: {
      charging: { invoke: { src: "charge", input: "order", onDone: "paid", onError: "unpaid" } },
      unpaid: { on: { tryAgain: "charging" } },
      paid: {},
    },
  }),
);
const renewal = actorKind(
  "renewal",
  base.createMachine({
    initial: "charging",
    states: { charging: { invoke: { src: "charge", input: "renewal", onDone: "paid" } }, paid: {} },
  }),
  { retry: { maxAttempts: 1 } },
);

let isBankDown = true;
const charged: string[] = [];
const tasks = charge.handler(({ input }) => {
  if (isBankDown) throw new Error("the bank is down");
  charged.push(input);
});
const app = await startApp({ name: "shop", storage: "memory", actors: [order, renewal], tasks, logger: quiet });
const [orders, renewals] = [app.actors.of(order), app.actors.of(renewal)];
const wait = { timeoutMs: 60_000 };

await Promise.all([orders.create("o-1"), renewals.create("r-1")]);
await orders.until("o-1", "unpaid", wait);
await until("the renewal is paused", async () => (await renewals.get("r-1"))?.status === "paused");

isBankDown = false;
await orders.send("o-1", { type: "tryAgain" });
await orders.until("o-1", "paid", wait);
await sleep(1_000);

await app.tasks.redriveMany({ type: "charge" });
await until("no task is left to run", async () => {
  const { delayed, limited, waiting, running } = (await app.tasks.stats()).tasks;
  return delayed + limited + waiting + running === 0;
});
await renewals.resumeMany({ status: "paused" });
await renewals.until("r-1", "paid", wait);
verdict(charged.toSorted().join() === "order,renewal", { charged });
