/** The durable actors and schedules of a worker in the rolling deploy. Each effect is reported to the test as a message. */
import { appendFile } from "node:fs/promises";
import { join } from "node:path";
import { assign, createMachine } from "xstate";

const SHARDS = 2;

/** Lists each entry as often as it was applied. */
const ledgerMachine = createMachine({
  context: { placed: [], expired: [] },
  on: {
    placed: { actions: assign({ placed: ({ context, event }) => [...context.placed, event.id] }) },
    expired: {
      actions: [
        assign({ expired: ({ context, event }) => [...context.expired, event.id] }),
        () => process.send("message"),
      ],
    },
  },
});

/** Callers do not wait for the timer, so every shard moves with timers pending. */
function orderMachine({ sendToActor }, ledger) {
  const notify = sendToActor(ledger, "main", ({ context }) => ({ type: "expired", id: context.id }));
  return createMachine({
    context: ({ input }) => ({ id: input }),
    initial: "new",
    states: {
      new: { on: { place: "placed" } },
      placed: { after: { 300: { target: "expired", actions: [notify, () => process.send("timer")] } } },
      expired: {},
    },
  });
}

/** Hosts orders and a ledger on JetStream and on PostgreSQL. An order sends its message to the ledger on the other one. */
export async function hostActors({ api, client, transport, database, folder, patienceMs }) {
  const actors = api.actors(client);
  const states = {
    log: api.logActors(api.jetStreamLog(transport, { leaseMs: patienceMs }), { shards: SHARDS }),
    postgres: api.postgresActors({ connectionString: database, shards: SHARDS }),
  };
  const host = async (engine, other) => {
    const order = api.actorKind(`order-${engine}`, orderMachine(api, `ledger-${other}`));
    const ledger = api.actorKind(`ledger-${engine}`, ledgerMachine);
    await actors.host([order, ledger], { state: states[engine], leaseMs: patienceMs });
    await actors.of(ledger).create("main");
    return { orders: actors.of(order), ledgers: actors.of(ledger) };
  };
  const engines = await Promise.all([host("log", "postgres"), host("postgres", "log")]);
  return {
    async order(id) {
      const place = async ({ orders, ledgers }) => {
        await orders.create(id, id);
        await Promise.all([orders.send(id, { type: "place" }), ledgers.send("main", { type: "placed", id })]);
      };
      await Promise.all(engines.map(place));
      await appendFile(join(folder, "orders"), `${id}\n`);
    },
    close: () => Promise.all(Object.values(states).map((state) => state[Symbol.asyncDispose]())),
  };
}

/** Declares one schedule of tasks and one of workflow runs, as an application does at each start, and runs their ticks. */
export async function runSchedules({ api, client, database, folder, tickMs }) {
  const record = async (name, { scheduledAt }) => {
    await appendFile(join(folder, name), `${scheduledAt}\n`);
    process.send(name);
  };
  const worker = await api.tasks(client).work({ report: ({ meta }) => record("report", meta) });
  const state = api.postgresState({ connectionString: database });
  const flows = api.workflows(client, {
    state,
    executors: { bill: ({ workflowContext }) => record("bill", workflowContext) },
  });
  const schedules = api.schedules(client, { workflows: flows });
  const targets = { report: { task: { type: "report" } }, bill: { workflow: [{ id: "bill" }] } };
  for (const [name, target] of Object.entries(targets)) {
    await schedules.declare(name, { everyMs: tickMs, missed: "all", ...target });
  }
  return {
    stop: () => worker.close(),
    close: () => state.close(),
  };
}
