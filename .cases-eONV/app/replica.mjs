// One replica of a shop. It takes requests from its parent process, as a real one takes them over HTTP.
import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { actorKind, operation, startApp, task } from "fractal-tree/app";
import { assign, createMachine } from "xstate";

const digest = (text) => createHash("sha256").update(text).digest("hex").slice(0, 12);
const add = assign(({ context, event }) => ({
  entries: [...context.entries, `${event.number}:${digest(event.text)}`],
  last: event.text,
}));
const ledger = actorKind(
  "ledger",
  createMachine({ context: { entries: [], last: "" }, on: { add: { actions: add } } }),
);
const double = task("double", operation());

const app = await startApp({
  name: "shop",
  ...JSON.parse(process.argv[2]),
  actors: [ledger],
  tasks: { ...double.handler(({ input }) => sleep(20, 2 * input)) },
});
const ledgers = app.actors.of(ledger);

const requests = {
  open: async (id) => void (await ledgers.create(id)),
  add: async (id, number, text) => {
    const { context } = await ledgers.send(id, { type: "add", number, text }, { idempotencyKey: `entry-${number}` });
    return digest(context.last);
  },
  entries: async (id) => (await ledgers.get(id)).context.entries,
  enqueue: async (number) => void (await app.tasks.create(double, number, { id: `double-${number}` })),
  result: (number) =>
    app.tasks
      .result(`double-${number}`)
      .catch((error) => (error.reason === "UNKNOWN_TASK" ? "lost" : Promise.reject(error))),
};

const underWay = new Set();
process.on("message", ({ ticket, name, values }) => {
  const answered = requests[name](...values)
    .then(
      (value) => ({ ticket, value }),
      (error) => ({ ticket, error: String(error.code ?? error.message) }),
    )
    .then((answer) => process.connected && process.send(answer))
    .finally(() => underWay.delete(answered));
  underWay.add(answered);
});
process.once("SIGTERM", async () => {
  await Promise.race([Promise.all(underWay), sleep(5_000, null, { ref: false })]);
  await app.stop();
  process.disconnect(); // nothing else should keep the process alive
});
process.send({ isReady: true });
