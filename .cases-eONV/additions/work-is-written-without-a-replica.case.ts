// While no replica runs, connectApp stores tasks, a new actor and its events over one connection and without LISTEN; the next replica then runs all of it once. A database that was never prepared is rejected.
import { connect, createServer } from "node:net";
import * as ft from "fractal-tree/app";
import { assign, createMachine } from "xstate";
import { compare, need, quiet, until } from "./additions-kit.js";
import { freePort, sleep, verdict, within } from "./kit.js";
import { postgresServer } from "./postgres.js";

need("fractal-tree/app", ft, "connectApp");
const email = ft.task("email", ft.operation<number, void>());
const add = assign({ items: ({ context, event }) => [...context.items, event.item] });
const cart = ft.actorKind(
  "cart",
  createMachine({ context: ({ input }) => ({ items: [input] }), on: { add: { actions: add } } }),
);
const { port, connectionString: storage } = await postgresServer();

const tooEarly = async () => {
  await using shop = await ft.connectApp({ name: "shop", storage });
  await shop.tasks.create(email, -1);
};
const unprepared = await within(
  10_000,
  tooEarly().then(
    () => "accepted",
    () => "rejected",
  ),
);

const sent: number[] = [];
const replica = {
  name: "shop",
  storage,
  actors: [cart],
  tasks: email.handler(({ input }) => void sent.push(input)),
  logger: quiet,
};
await (await ft.startApp(replica)).stop();

// A relay in front of the database sees the connections and what is sent over them.
let [open, connections, text] = [0, 0, ""];
const relay = createServer((client) => {
  connections = Math.max(connections, ++open);
  const server = connect(port, "127.0.0.1").on("error", () => client.destroy());
  client.on("data", (bytes) => (text += bytes.toString("latin1"))).on("error", () => {});
  client
    .on("close", () => (open--, server.destroy()))
    .pipe(server)
    .pipe(client);
});
const relayPort = await freePort();
await new Promise<void>((resolve) => relay.listen(relayPort, "127.0.0.1", resolve));

const numbers = Array.from({ length: 20 }, (_, at) => at);
async function write(): Promise<string[]> {
  const shop = await ft.connectApp({ name: "shop", storage: storage.replace(`:${port}/`, `:${relayPort}/`) });
  const created = await Promise.all(numbers.map((number) => shop.tasks.create(email, number)));
  for (const number of [20, 21]) created.push(await shop.tasks.create(email, number, { id: "welcome" }));
  await shop.actors.of(cart).create("ada", "first");
  for (const item of ["second", "third"]) await shop.actors.of(cart).post("ada", { type: "add", item });
  await shop.close();
  return created.map(({ id }) => id);
}
const ids = await within(20_000, write());
if (ids === "late") verdict(false, "the calls wait while no replica runs");
await until("close() has closed the connection", () => open === 0, 5_000);

const app = await ft.startApp(replica);
const items = async () => (await app.actors.of(cart).get("ada"))?.context.items ?? [];
await until(
  "the e-mails are sent and the cart is filled",
  async () => sent.length >= 21 && (await items()).length >= 3,
);
await sleep(1_500); // nothing more may happen
const states = new Set(await Promise.all(ids.map(async (id) => (await app.tasks.get(id))?.state)));
compare(
  {
    unprepared,
    connections,
    listens: /(\0|Q[^]{4}|;)\s*listen\s/i.test(text),
    sent: sent.sort((a, b) => a - b),
    states: [...states],
    items: await items(),
  },
  {
    unprepared: "rejected",
    connections: 1,
    listens: false,
    sent: [...numbers, 20],
    states: ["completed"],
    items: ["first", "second", "third"],
  },
);
