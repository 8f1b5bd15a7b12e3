// When one rate-limited task type has filled the queue, an actor's task of another type still starts from the reserve, as a task from `tasks.create` does.
import { actorKind, fromTask, operation, startApp, task } from "fractal-tree/app";
import { setup } from "xstate";
import { comesAbout, quiet, until } from "./handoffs-kit.js";
import { scratchFolder, verdict } from "./kit.js";

const newsletter = task("newsletter", operation<void, void>(), { rateLimit: { max: 1, perMs: 3_600_000 } });
const charge = task("charge", operation<void, void>());
const machine = setup({ actors: { newsletter: fromTask(newsletter), charge: fromTask(charge) } }).createMachine({
  initial: "idle",
  states: {
    idle: { on: { mail: "mailing", buy: "charging" } },
    mailing: { invoke: { src: "newsletter", onDone: "idle" } },
    charging: { invoke: { src: "charge", onDone: "paid" } },
    paid: {},
  },
});
const customer = actorKind("customer", machine);

const app = await startApp({
  name: "shop",
  storage: `file:${scratchFolder()}/data`,
  actors: [customer],
  tasks: { ...newsletter.handler(() => {}), ...charge.handler(() => {}) },
  parts: { services: { tasks: { tasksMax: 100 } } },
  logger: quiet,
});
const customers = app.actors.of(customer);
const begin = async (id: string, type: string) => (await customers.create(id), await customers.send(id, { type }));

await Promise.all(Array.from({ length: 300 }, (_, at) => begin(`reader-${at}`, "mail")));
await until("the queue is full", async () => (await app.tasks.stats()).tasks.limited >= 95);
await (
  await app.tasks.create(charge, undefined)
).result;

await Promise.all(["a", "b", "c", "d"].map((id) => begin(`buyer-${id}`, "buy")));
const paid = async () => (await customers.count({ state: "paid" })).total;
const allPay = await comesAbout(async () => (await paid()) === 4, 20_000);
verdict(allPay, { paid: await paid(), undelivered: (await customers.explain("buyer-a")).undelivered });
