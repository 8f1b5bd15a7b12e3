// A shop in which a sale is a row, a task and an event, all in one transaction. Run as a program, it sells until it is killed.
import { fileURLToPath } from "node:url";
import { actorKind, operation, startApp, task } from "fractal-tree/app";
import pg from "pg";
import { assign, createMachine } from "xstate";

const receipt = task("receipt", operation());
const sold = assign({ sales: ({ context, event }) => [...context.sales, event.sale] });
const till = actorKind("till", createMachine({ context: { sales: [] }, on: { sold: { actions: sold } } }));

export async function openShop(connectionString) {
  const pool = new pg.Pool({ connectionString });
  await pool.query(
    "create table if not exists sales (sale int primary key); create table if not exists receipts (sale int, task text)",
  );
  const print = async ({ id, input }) => void (await pool.query("insert into receipts values ($1, $2)", [input, id]));
  const app = await startApp({
    name: "shop",
    storage: connectionString,
    actors: [till],
    tasks: { ...receipt.handler(print) },
  });
  const tills = app.actors.of(till);
  await Promise.all([tills.create("till-0"), tills.create("till-1")]);

  /** Returns the function that ends the transaction. */
  async function begin(sale) {
    const transaction = await pool.connect();
    await transaction.query("begin");
    await transaction.query("insert into sales values ($1)", [sale]);
    await app.tasks.create(receipt, sale, { transaction });
    await tills.post(`till-${sale % 2}`, { type: "sold", sale }, { transaction });
    return (how) => transaction.query(how).finally(() => transaction.release());
  }

  /** The sales that were committed, that have a task (once for each task), and that a till has counted. */
  async function books() {
    const column = async (text) => (await pool.query(text)).rows.map(({ sale }) => sale);
    const counted = await Promise.all(
      ["till-0", "till-1"].map(async (id) => (await tills.get(id, { timeoutMs: 60_000 })).context.sales),
    );
    return {
      rows: await column("select sale from sales order by sale"),
      tasks: await column("select distinct sale, task from receipts order by sale"),
      events: counted.flat().sort((one, other) => one - other),
    };
  }

  return { begin, books, close: () => app.stop().then(() => pool.end()) };
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const { begin } = await openShop(process.argv[2]);
  await begin(99); // this one is never ended
  let [next, ended] = [100, 0];
  const sell = async () => {
    for (;;) {
      const sale = next++;
      await (
        await begin(sale)
      )(sale % 5 === 0 ? "rollback" : "commit");
      if (++ended === 300) process.kill(process.pid, "SIGKILL");
    }
  };
  await Promise.all([sell(), sell(), sell(), sell()]);
}
