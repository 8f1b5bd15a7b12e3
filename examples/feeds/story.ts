// Uses the service over HTTP, causes two faults, and prints what the root sees.
import { setTimeout as sleep } from "node:timers/promises";
import { machineAt, type Node, type TreeRow } from "fractal-tree";
import type { desk } from "./desk.js";
import type { Exchange } from "./exchange.js";

type Rows = readonly TreeRow[];

const liveCount = (rows: Rows): number => rows.filter(({ machineState }) => machineState === "live").length;
const hasTrouble = (rows: Rows): boolean => rows.some(({ trouble }) => trouble !== undefined);
const isAllWell = (rows: Rows): boolean => liveCount(rows) === 3 && !hasTrouble(rows);

export async function play(root: Node, exchange: Exchange, api: string): Promise<void> {
  async function show(title: string, isThere: (rows: Rows) => boolean): Promise<void> {
    let rows = await root.tree("md");
    while (!isThere(rows)) {
      await sleep(100);
      rows = await root.tree("md");
    }
    console.log(`\n${title}`);
    for (const { path, state, machineState = "", trouble = "" } of rows) {
      console.log(`  ${path.padEnd(16)}${state.padEnd(14)}${machineState.padEnd(19)}${trouble}`.trimEnd());
    }
  }

  for (const route of ["alpha/BTC", "alpha/ETH", "beta/AAPL"]) await fetch(`${api}/${route}`, { method: "PUT" });
  await show("Three symbols were added over HTTP, and each has a node.", isAllWell);
  console.log(`  GET /beta/AAPL: ${await (await fetch(`${api}/beta/AAPL`)).text()}`);

  exchange.setDown("beta", true);
  while (root.health.trouble === undefined) await sleep(100);
  await show("The venue beta is down. After three seconds, that is a trouble.", hasTrouble);
  console.log(`  The root's health: ${JSON.stringify(root.health)}`);

  exchange.setDown("beta", false);
  await show("The venue is back.", isAllWell);
  const { context } = await machineAt<typeof desk>(root, "md").get();
  console.log(`  Dropped streams that the venues have told the root of: ${context.drops}`);

  const pidOfBeta = (): number | undefined => root.whichChildren().find(({ id }) => id === "beta")?.pid;
  const killed = Number(pidOfBeta());
  process.kill(killed, "SIGKILL");
  await root.until("DEGRADED");
  await root.until("SYNCHRONIZED");
  await show("The process of beta was killed. Its successor got the same plan.", isAllWell);

  await fetch(`${api}/alpha/ETH`, { method: "DELETE" });
  await show("ETH was removed, and its node with it.", (rows) => rows.every(({ path }) => path !== "md.alpha.ETH"));
}
