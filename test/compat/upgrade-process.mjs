/** A replica, head office or site on whichever release it is given. It runs the test's actions, and reports its warnings. */
import { assign, createMachine } from "xstate";

const api = Object.assign({}, ...(await Promise.all(JSON.parse(process.argv[2]).map((url) => import(url)))));
process.once("disconnect", () => process.exit());

const warn = (fields, message) => process.send({ warning: `${fields.event}: ${message}` });
const logger = { debug() {}, info() {}, warn, error: warn };
process.removeAllListeners("warning").on("warning", ({ message }) => process.send({ warning: message }));

const invoice = api.task("invoice", api.operation());
const review = api
  .workflow("review", api.operation())
  .firstOf("review", { approved: api.payload() })
  .returns(() => ({}));
const order = api.actorKind(
  "order",
  createMachine({
    context: ({ input }) => ({ id: input, receipt: null }),
    initial: "billing",
    states: {
      billing: {
        invoke: {
          src: api.fromTask(invoice),
          input: ({ context }) => context.id,
          onDone: { target: "reviewing", actions: assign({ receipt: ({ event }) => event.output }) },
        },
      },
      reviewing: { on: { close: "closed" } },
      closed: {},
    },
  }),
);

let app;
let queue;
let flows;
let hosted;
const closers = [];

async function connect(nats, tree) {
  const transport = await api.connectNats({ servers: nats, tree });
  closers.unshift(() => transport.close());
  return transport;
}

async function startNode(options) {
  const node = api.createNode({ logger, ...options });
  closers.unshift(() => node.stop());
  await node.start();
  return node;
}

const ACTIONS = {
  /** It has no task handler, so its orders wait. */
  async startReplica(options) {
    app = await api.startApp({
      name: "shop",
      logger,
      actors: [order],
      workflows: { definitions: [review] },
      ...options,
    });
    closers.unshift(() => app.stop());
  },
  isRoot: () => app.isRoot,
  /** Leaves an actor, a task, a run and a key. */
  async place(id) {
    await app.actors.of(order).create(id, id);
    await app.workflows.of(review).start({}, { id });
    await app.store.put(`orders/${id}`, id);
  },
  /** Finishes all placed orders, and returns what became of each. */
  async finish() {
    await app.tasks.work(invoice.handler(({ input }) => `receipt of ${input}`));
    const runs = await app.workflows.list({ name: "review" });
    const finishOne = async ({ id }) => {
      await app.workflows.signal(id, "approved");
      await app.workflows.result(id);
      const { context } = await app.actors.of(order).until(id, "reviewing");
      return `${(await app.store.get(`orders/${id}`)).value}: ${context.receipt}`;
    };
    return await Promise.all(runs.toSorted((one, other) => one.id.localeCompare(other.id)).map(finishOne));
  },
  /** Writes through `connectApp`, and returns the outcome of each write. */
  async produce(storage) {
    const producer = await api.connectApp({ name: "shop", storage, logger });
    const outcomes = await Promise.allSettled([
      producer.tasks.create(invoice, "late"),
      producer.workflows.of(review).start({}),
      producer.actors.of(order).post("a", { type: "close" }),
    ]);
    await producer.close();
    return outcomes.map(({ reason }) => reason?.message ?? "written");
  },
  async startOrchestrator(connectionString) {
    const state = api.postgresState({ connectionString });
    closers.unshift(() => state.close());
    flows = api.workflows(await startNode({ path: "shop", transport: api.memoryTransport() }), { state });
    await flows.define(review);
  },
  startRun: async (id) => void (await flows.of(review).start({}, { id })),
  runIds: async () => (await flows.list()).map(({ id }) => id),
  /** A root with a backlog and a host of actors, without an application. It resolves before it leads. */
  async startFromParts(connectionString) {
    const parts = [api.postgresLog, api.postgresBacklog, api.postgresActors].map((part) => part({ connectionString }));
    const [log, backlog, state] = parts;
    closers.unshift(...parts.map((part) => () => part.close()));
    await Promise.all(parts.map((part) => part.migrate()));
    const root = api.createNode({
      path: "shop",
      transport: api.memoryTransport(),
      logger,
      ...api.hosting(log, { backlog }),
    });
    closers.unshift(() => root.stop());
    queue = api.tasks(root);
    hosted = root.start().then(async () => {
      await api.actors(root).host([order], { state });
      return api.actors(root).of(order);
    });
    hosted.catch(() => {});
  },
  createOrder: async (id) => void (await (await hosted).create(id, id)),
  orderState: async (id) => (await (await hosted).get(id)).value,
  async open([part, connectionString]) {
    const opened = api[part]({ connectionString });
    await opened.migrate().finally(() => opened.close());
  },
  async saveStreams({ nats, folder }) {
    const log = api.jetStreamLog(await connect(nats, "shop"));
    const names = ["shop", ...api.actorLogNames(["order"])];
    for (const name of names) await api.backupLog(name, { log, file: `${folder}/${name}` });
    return names.map((name) => `${folder}/${name}`);
  },
  async restoreStreams({ nats, files }) {
    await api.restoreLogs(files, { log: api.jetStreamLog(await connect(nats, "shop")) });
  },
  async startOffice({ nats, dir }) {
    const services = api.hosting(api.raftLog({ dir }));
    queue = api.tasks(await startNode({ path: "hq", transport: await connect(nats, "hq"), ...services }));
    await queue.work({ sale: ({ input }) => `${input} is booked` });
  },
  async startSite({ nats, dir }) {
    const site = await startNode({ path: "hq.s1", transport: await connect(nats, "hq"), autonomous: true });
    app = await api.startApp({ name: "till", storage: `file:${dir}`, logger, tasks: { print: () => "printed" } });
    closers.unshift(() => app.stop());
    api.linkTasks(app, site, { up: ["sale"] });
    queue = app.tasks;
  },
  createTask: async (spec) => void (await queue.create(spec)),
  taskResult: (id) => queue.result(id),
  taskState: async (id) => (await queue.explain(id)).state,
  async stop() {
    for (const close of closers.splice(0)) await close();
  },
};

process.on("message", async ({ id, action, argument }) => {
  try {
    process.send({ id, value: await ACTIONS[action](argument) });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
process.send({ id: 0 });
