// `history` lists each committed step of an actor once and in order, also when many steps share a commit. It leaves out refused and repeated events, and survives a restart.
import { isDeepStrictEqual } from "node:util";
import { actorKind, startApp } from "fractal-tree/app";
import { assign, createMachine } from "xstate";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const pay = assign(({ context, event }: any) => {
  if (event.cents < 0) throw new Error("a payment cannot be negative");
  return { cents: context.cents + event.cents };
});
const machine = createMachine({
  context: { cents: 0 },
  initial: "open",
  states: {
    open: { on: { pay: { actions: pay }, ship: "shipped" } },
    shipped: { on: { deliver: "delivered" } },
    delivered: { type: "final" },
  },
});
const order = actorKind("order", machine, { history: { keepMs: 365 * 86_400_000 } });
const { connectionString: storage } = await postgresServer();
const start = () => startApp({ name: "shop", storage, actors: [order] });

const startedAtMs = Date.now();
const first = await start();
let orders = first.actors.of(order);
const payment = (cents: number) => orders.send("o-17", { type: "pay", cents }, { idempotencyKey: `payment-${cents}` });
const amounts = Array.from({ length: 40 }, (_, at) => at + 1);
await Promise.all([orders.create("o-17"), orders.create("o-18")]);
await Promise.all([...amounts.map(payment), orders.send("o-18", { type: "ship" })]);
const isRefused = await payment(-1).then(
  () => false,
  () => true,
);
await Promise.all([payment(7), orders.create("o-17")]);
await orders.send("o-17", { type: "ship" });
const before = await orders.history("o-17", { limit: 100 }); // a step is listed as soon as its `send` has resolved
await first.stop();

orders = (await start()).actors.of(order);
await payment(8);
const { revision } = await orders.send("o-17", { type: "deliver" });
const isRefusedWhenDone = await payment(99).then(
  () => false,
  () => true,
);
const after = await orders.history("o-17", { limit: 100 });

const lines = after.map(
  ({ revision, source, event, value }) =>
    `${revision} ${source} ${source === "create" ? "" : JSON.stringify([event.type, event.cents])} ${value}`,
);
const expected = [
  "create  open",
  ...amounts.map((cents) => `caller ["pay",${cents}] open`),
  'caller ["ship",null] shipped',
  'caller ["deliver",null] delivered',
];
const saw = {
  entries: after.length,
  revision,
  firstWrongEntry: lines.find((line, at) => line !== `${at + 1} ${expected[at]}`) ?? null,
  isKept: before.length === 42 && isDeepStrictEqual(before, after.slice(0, 42)),
  hasTimes: after.every(({ atMs }, at) => atMs >= (after[at - 1]?.atMs ?? startedAtMs) && atMs <= Date.now()),
  areRefused: isRefused && isRefusedWhenDone,
};
verdict(
  isDeepStrictEqual(saw, {
    entries: 43,
    revision: 43,
    firstWrongEntry: null,
    isKept: true,
    hasTimes: true,
    areRefused: true,
  }),
  saw,
);
