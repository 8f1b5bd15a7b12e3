/**
 * One replica of the application in the rolling deploy, on whichever release it is given. Until SIGTERM it places orders,
 * each of which waits for a task, a run and a timer, and it reports every effect to the test. On request it sends
 * small and large inputs to one worker, and checks the results.
 */
import { equal } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { Client } from "pg";
import { createMachine } from "xstate";

/** Together they exceed a new flow window, so some are attached and some are read. */
const ECHO_BYTES = [10, 2_000, 10_000, 60_000, 60_000];

const { id, modules, database, nats, patienceMs } = JSON.parse(process.argv[2]);
const api = Object.assign({}, ...(await Promise.all(modules.map((url) => import(url)))));
const leaving = new AbortController();
process.once("SIGTERM", () => leaving.abort());
process.once("disconnect", () => process.exit(1)).channel.unref();

const report = (effect, order) => void process.send({ effect, order });
const charge = api.task("charge", api.operation());
const email = api.task("email", api.operation());
const echo = api.task("echo", api.operation());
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
  nats,
  failoverMs: patienceMs,
  shutdownTimeoutMs: patienceMs,
  logger: { debug() {}, info() {}, warn() {}, error: (_fields, message) => console.error(message) },
  actors: [kind],
  tasks: {
    ...charge.handler(({ input }) => report("charge", input)),
    ...echo.handler(({ input }) => `${id} ${input}`),
    ...email.handler(({ input }) => report("email", input)),
  },
  workflows: { definitions: [ship], executors: pack.implement(({ input }) => report("pack", input)) },
  schedules: { tick: { everyMs: 500, task: email, input: "tick" } },
  parts: { node: { commandTimeoutMs: patienceMs }, tasks: { capabilities: [id] } },
});

async function echoAt(worker, bytes) {
  const input = randomBytes(bytes / 2).toString("hex");
  const { result } = await app.tasks.create(echo, input, { needs: [worker] });
  equal(await result, `${worker} ${input}`);
}

process.on("message", async (worker) => {
  await Promise.all(ECHO_BYTES.map((bytes) => echoAt(worker, bytes)));
  report("echoed", worker);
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
