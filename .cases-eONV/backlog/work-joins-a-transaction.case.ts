// A task and an actor's event that are made in the caller's transaction exist only after its commit, never after a rollback, and once each although the process is killed right after the commit.
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";
import { openShop } from "./shop.mjs";
import { until } from "./until.js";

const { connectionString } = await postgresServer();
let shop = await openShop(connectionString);

/** Waits until every committed sale has its task and its event, and then checks that there are no others. */
async function check(when: string): Promise<number> {
  await until(`every committed sale has its task and its event, ${when}`, async () => {
    const { rows, tasks, events } = await shop.books();
    return rows.every((sale) => tasks.includes(sale) && events.includes(sale));
  });
  await sleep(1_500);
  const { rows, tasks, events } = await shop.books();
  const surplus = (sales: number[]) =>
    sales.filter((sale, at) => !rows.includes(sale) || sales[at - 1] === sale).slice(0, 10);
  if (tasks.length !== rows.length || events.length !== rows.length)
    verdict(false, { when, surplusTasks: surplus(tasks), surplusEvents: surplus(events) });
  return rows.length;
}

await (
  await shop.begin(1)
)("commit");
const [endSecond, endThird] = [await shop.begin(2), await shop.begin(3)];
await check("while two transactions are open");
await Promise.all([endSecond("commit"), endThird("rollback")]);
await check("after a commit and a rollback");
await shop.close();

const program = fileURLToPath(new URL("./shop.mjs", import.meta.url));
const killed = spawnSync(process.execPath, [program, connectionString], { encoding: "utf8", timeout: 60_000 });
if (killed.signal !== "SIGKILL") verdict(false, /^\w*Error.*/m.exec(killed.stderr)?.[0] ?? "the sales did not end");

shop = await openShop(connectionString);
const sales = await check("after the kill");
verdict(sales > 230, { sales });
