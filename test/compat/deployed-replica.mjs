/**
 * One replica of the application in the rolling deploy, on whichever release it is given. Until SIGTERM it places orders,
 * each of which waits for a task, a run and a timer, and it reports every effect to the test.
 */
import { Client } from "pg";
import { createMachine } from "xstate";

const { id, modules, database, patienceMs } = JSON.parse(process.argv[2]);
const api = Object.assign({}, ...(await Promise.all(modules.map((url) => import(url)))));
const leaving = new AbortController();
process.once("SIGTERM", () => leaving.abort());
process.once("disconnect", () => process.exit(1)).channel.unref();

const report = (effect, order) => void process.send({ effect, order });
const charge = api.task("charge", api.operation());
const email = api.task("email", api.operation());
const pack = api.stepType("pack", api.operation());
const ship = api
  .workflow("ship", api.operation())
  .step("pack", pack, ({ variable }) => ({ input: variable("order") }))
  .returns(() => ({}));
const machine = createMachine({
  context: ({ input }) => ({ order: input }),
  initial: "new",
  states: {
    new: { on: { place: "charging" } },
    charging: { invoke: { src: api.fromTask(charge), input: ({ context }) => context.order, onDone: "shipping" } },
    shipping: { invoke: { src: api.fromWorkflow(ship), input: ({ context }) => context, onDone: "cooling" } },
    cooling: { after: { 100: "done" } },
    done: { entry: ({ context }) => report("done", context.order) },
  },
});
const kind = api.actorKind("order", machine);

const app = await api.startApp({
  name: "shop",
  storage: database,
  failoverMs: patienceMs,
  shutdownTimeoutMs: patienceMs,
  logger: { debug() {}, info() {}, warn() {}, error: (_fields, message) => console.error(message) },
  actors: [kind],
  tasks: {
    ...charge.handler(({ input }) => report("charge", input)),
    ...email.handler(({ input }) => report("email", input)),
  },
  workflows: { definitions: [ship], executors: pack.implement(({ input }) => report("pack", input)) },
  schedules: { tick: { everyMs: 500, task: email, input: "tick" } },
  parts: { node: { commandTimeoutMs: patienceMs } },
});
const orders = app.actors.of(kind);
const transaction = new Client({ connectionString: database });
await transaction.connect();

for (let round = 0; !leaving.signal.aborted; round++) {
  const order = `${id}-${round}`;
  await orders.create(order, order);
  await transaction.query("begin");
  await orders.post(order, { type: "place" }, { transaction });
  await app.tasks.create(email, order, { transaction, fairKey: id });
  await transaction.query("commit");
  await orders.until(order, "done", { timeoutMs: patienceMs });
  report("placed", order);
}
await Promise.all([app.stop(), transaction.end()]);
