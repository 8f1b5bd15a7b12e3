// An actor that is created in the caller's transaction exists only after the commit, and then gets that transaction's events in order; a rollback leaves nothing, and an existing actor is not created again.
import * as ft from "fractal-tree/app";
import pg from "pg";
import { assign, createMachine } from "xstate";
import { compare, quiet, until } from "./additions-kit.js";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const add = assign({ items: ({ context, event }) => [...context.items, event.item] });
const order = ft.actorKind(
  "order",
  createMachine({ context: ({ input }) => ({ items: [input] }), on: { add: { actions: add } } }),
);
const { connectionString } = await postgresServer();
const app = await ft.startApp({ name: "shop", storage: connectionString, actors: [order], logger: quiet });
const orders = app.actors.of(order);
const pool = new pg.Pool({ connectionString }).on("error", () => {});
const itemsOf = async (id: string) => (await orders.get(id))?.context.items ?? null;
const answers = new Set<string>();

/** Creates the orders and posts two events to each. Returns the function that ends the transaction. */
async function begin(...ids: string[]) {
  const transaction = await pool.connect();
  await transaction.query("begin");
  for (const id of ids) {
    const answer = await orders
      .create(id, "new", { transaction })
      .catch((error) => verdict(false, `create lacks the option transaction: ${error.message}`));
    answers.add(typeof answer);
    for (const item of ["tea", "cups"]) await orders.post(id, { type: "add", item }, { transaction });
  }
  return (how: string) => transaction.query(how).finally(() => transaction.release());
}

await orders.create("existing", "old");
const many = Array.from({ length: 30 }, (_, at) => `o-${at}`);
const [endFirst, endSecond] = [await begin("existing", ...many), await begin("abandoned")];
await sleep(1_500); // nothing may happen before the commit
const whileOpen = [await itemsOf("o-0"), await itemsOf("abandoned"), await itemsOf("existing")];
await endSecond("rollback");
await endFirst("commit");

const all = () => Promise.all(many.map(itemsOf));
await until("the committed orders have their events", async () =>
  [await itemsOf("existing"), ...(await all())].every((items) => items?.length >= 3),
);
await sleep(1_500); // nothing more may happen
const committed = [...new Set((await all()).map(String))];
const saw = {
  answers: [...answers],
  whileOpen,
  committed,
  existing: await itemsOf("existing"),
  abandoned: await itemsOf("abandoned"),
};
const reused = await orders.create("abandoned", "later");
compare(
  { ...saw, deadLetters: (await orders.deadLetters()).length, reused: [reused.isDuplicate, reused.context.items] },
  {
    answers: ["undefined"],
    whileOpen: [null, null, ["old"]],
    committed: ["new,tea,cups"],
    existing: ["old", "tea", "cups"],
    abandoned: null,
    deadLetters: 0,
    reused: [false, ["later"]],
  },
);
