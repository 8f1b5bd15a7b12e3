// An actor of plain XState goes on after `import`; `resumeMany` and `deleteMany` reach exactly the matching actors; and after `migrateAll`, a timer that a new version adds fires in 1,100 sleeping actors.
import { isDeepStrictEqual } from "node:util";
import { actorKind, startApp } from "fractal-tree/app";
import { assign, createActor, createMachine, fromPromise, sendTo, setup } from "xstate";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";
import { until } from "./until.js";

const basket = createMachine({
  context: { items: 0 },
  initial: "open",
  states: {
    open: { on: { add: { actions: assign({ items: ({ context }) => context.items + 1 }) }, close: "closed" } },
    closed: { type: "final" },
  },
  output: ({ context }) => context.items,
});
const visitMachine = setup({ actors: { basket } }).createMachine({
  id: "visit",
  context: { entries: 0, items: 0 },
  initial: "shopping",
  states: {
    shopping: {
      entry: assign({ entries: ({ context }) => context.entries + 1 }),
      invoke: {
        id: "basket",
        src: "basket",
        onDone: { target: "leaving", actions: assign({ items: ({ event }) => event.output }) },
      },
      on: {
        add: { actions: sendTo("basket", { type: "add" }) },
        close: { actions: sendTo("basket", { type: "close" }) },
      },
    },
    leaving: { after: { 1_000: "gone" } },
    gone: {},
  },
});
const visit = actorKind("visit", visitMachine);
function persistedAfter(...types: string[]) {
  const plain = createActor(visitMachine).start();
  for (const type of types) plain.send({ type });
  const persisted = JSON.parse(JSON.stringify(plain.getPersistedSnapshot()));
  plain.stop();
  return persisted;
}

let isBankDown = true;
const charge = fromPromise(async () => {
  if (isBankDown) throw Object.assign(new Error("the bank is down"), { isFinal: true });
});
const paymentMachine = setup({ actors: { charge } }).createMachine({
  context: ({ input }) => ({ region: input as string }),
  initial: "charging",
  states: { charging: { invoke: { id: "charge", src: "charge", onDone: "paid" } }, paid: {} },
});
const payment = actorKind("payment", paymentMachine, { index: ({ context }) => ({ region: context.region }) });

const trialOne = actorKind(
  "trial",
  createMachine({ id: "trial", version: "1", initial: "running", states: { running: {} } }),
);
const trialTwo = actorKind(
  "trial",
  createMachine({
    id: "trial",
    version: "2",
    initial: "running",
    states: { running: { after: { 500: "over" } }, over: {} },
  }),
  {
    migrate: (snapshot) => ({ ...snapshot, timers: [{ state: "trial.running", after: "500", dueAtMs: 1 }] }),
  },
);

const { connectionString: storage } = await postgresServer();
const first = await startApp({ name: "shop", storage, actors: [visit, payment, trialOne] });
await first.actors.of(visit).import("in-the-shop", persistedAfter("add", "add"));
await first.actors.of(visit).import("at-the-door", persistedAfter("add", "close"));
await first.actors
  .of(visit)
  .import("in-the-shop", persistedAfter())
  .catch(() => {}); // it must not replace the first
await Promise.all(
  Array.from({ length: 12 }, (_, at) => first.actors.of(payment).create(`p-${at}`, ["north", "south", "west"][at % 3])),
);
await until(
  "all payments are paused",
  async () => (await first.actors.of(payment).list({ status: "paused" })).length === 12,
);
await Promise.all(Array.from({ length: 1_100 }, (_, at) => first.actors.of(trialOne).create(`t-${at}`)));
await first.stop();

isBankDown = false;
const second = await startApp({ name: "shop", storage, actors: [visit, payment, trialTwo] });
const [visits, payments, trials] = [second.actors.of(visit), second.actors.of(payment), second.actors.of(trialTwo)];
for (const type of ["add", "close"]) await visits.send("in-the-shop", { type });
await until(
  "both imported visits have ended by their timers",
  async () => (await visits.list({ state: "gone" })).length === 2,
  30_000,
);

const resumed = await payments.resumeMany({ status: "paused", index: { region: "north" } });
const deleted = await payments.deleteMany({ index: { region: "south" } });
await until("the resumed payments are paid", async () => (await payments.list({ state: "paid" })).length >= 4, 30_000);

const migrated = await trials.migrateAll();
await until(
  "the added timer has fired in every trial",
  async () => (await trials.list({ state: "over", limit: 2_000 })).length === 1_100,
  40_000,
);

const left = (await payments.list()).map(({ index, status }) => `${index.region} ${status}`).sort();
const saw = {
  visits: [(await visits.get("in-the-shop")).context, (await visits.get("at-the-door")).context],
  counts: [resumed.count, deleted.count, migrated.count],
  left: [left.length, ...new Set(left)],
};
const contexts = [
  { entries: 1, items: 3 },
  { entries: 1, items: 1 },
];
verdict(
  isDeepStrictEqual(saw, { visits: contexts, counts: [4, 4, 1_100], left: [8, "north active", "west paused"] }),
  saw,
);
