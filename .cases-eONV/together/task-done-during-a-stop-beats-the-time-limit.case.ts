// A task that completes while the application stops, long before its state's `after`, leads to `onDone`, also if the application starts again only after that deadline.
import { actorKind, fromTask, operation, startApp, task } from "fractal-tree/app";
import { setup } from "xstate";
import { quiet, until } from "./handoffs-kit.js";
import { scratchFolder, sleep, verdict } from "./kit.js";

const LIMIT_MS = 20_000;
const charge = task("charge", operation<void, void>());
const machine = setup({ actors: { charge: fromTask(charge) } }).createMachine({
  initial: "charging",
  states: {
    charging: { invoke: { src: "charge", onDone: "paid" }, after: { [LIMIT_MS]: "notPaid" } },
    paid: {},
    notPaid: {},
  },
});
const order = actorKind("order", machine);

let [started, chargedAtMs] = [0, Infinity];
const tasks = charge.handler(async () => void (started++, await sleep(3_000), (chargedAtMs = Date.now())));
const storage = `file:${scratchFolder()}/data`;
const start = () => startApp({ name: "shop", storage, actors: [order], tasks, logger: quiet });

const first = await start();
const earliestDeadlineMs = Date.now() + LIMIT_MS;
await first.actors.of(order).create("o-1");
const latestDeadlineMs = Date.now() + LIMIT_MS;
await until("the task runs", () => started === 1);
await first.stop(); // lets the handler finish
const secondsEarly = Math.floor((earliestDeadlineMs - chargedAtMs) / 1_000);
if (secondsEarly < 1) verdict(false, "the machine is too busy for this case");

await sleep(latestDeadlineMs - Date.now() + 500);
const second = await start();
const orders = second.actors.of(order);
await until("the actor goes on", async () => (await orders.list({ state: "charging" })).length === 0);
const value = (await orders.get("o-1"))?.value;
verdict(value === "paid", { value, secondsEarly, tasks: (await second.tasks.list()).map(({ state }) => state) });
