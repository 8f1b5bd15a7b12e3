/**
 * Ten durable orders ask their accounts ten times each, on the storage of the options in the first argument. With `account`
 * or `order` as the second, the process kills itself right after that kind's 25th commit of a question or a reply.
 * Otherwise it prints what each order has got, and how often each account has charged.
 */
import { ask, reply } from "fractal-tree";
import { actorKind, startApp } from "fractal-tree/app";
import { assign, createMachine } from "xstate";

const [options, victim] = process.argv.slice(2);
const IDS = Array.from({ length: 10 }, (_, n) => `a${n}`);
const ROUNDS = 10;

let commits = 0;
const committed = (kind) => () => {
  if (kind === victim && ++commits === 25) process.kill(process.pid, "SIGKILL");
};

const charge = assign({ charges: ({ context }) => context.charges + 1 });
const answer = reply(
  ({ event }) => event.replyTo,
  ({ context }) => context.charges,
);
const account = actorKind(
  "account",
  createMachine({ context: { charges: 0 }, on: { charge: { actions: [committed("account"), charge, answer] } } }),
);

const keep = assign({ got: ({ context, event }) => [...context.got, event.output ?? event.error.code] });
const next = { target: "deciding", actions: [committed("order"), keep] };
const input = ({ context }) => ({ id: context.id, event: { type: "charge" }, create: {}, timeoutMs: 3_600_000 });
const states = {
  asking: { invoke: { src: ask(account), input, onDone: next, onError: next } },
  deciding: { always: [{ guard: ({ context }) => context.got.length < ROUNDS, target: "asking" }, "paid"] },
  paid: {},
};
const order = actorKind(
  "order",
  createMachine({ context: (given) => ({ id: given.input, got: [] }), initial: "asking", states }),
);

const app = await startApp({ ...JSON.parse(options), failoverMs: 3_000, logger: "silent", actors: [account, order] });
const [orders, accounts] = [app.actors.of(order), app.actors.of(account)];
const books = IDS.map(async (id) => {
  await orders.send(id, { type: "open" }, { create: { input: id } });
  const { context } = await orders.until(id, "paid", { timeoutMs: 60_000 });
  return { got: context.got, charges: (await accounts.get(id)).context.charges };
});
console.log(JSON.stringify(await Promise.all(books)));
await app.stop();
