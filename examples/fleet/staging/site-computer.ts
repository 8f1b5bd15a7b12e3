/** The computer at a site: a folder, a leaf server and the site's process. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { extname } from "node:path";
import type { Payment } from "../contract.js";
import { kill, startServer, track } from "./processes.js";

const PROGRAM = new URL(`site-process${extname(import.meta.url)}`, import.meta.url);

export interface SiteComputer {
  /** Runs a command at the left charger, without the hub. */
  atCharger(name: string, input?: unknown): Promise<unknown>;
  /** Takes an order and its payment at the till. */
  sell(payment: Payment): Promise<unknown>;
  /** Kills both processes, and boots again from the folder. */
  powerCycle(): Promise<SiteComputer>;
}

export async function boot(id: string, folder: string, natsConfig: object): Promise<SiteComputer> {
  mkdirSync(folder, { recursive: true });
  const server = await startServer(folder, natsConfig);
  const site = fork(PROGRAM, [id, server.address, folder]);
  track(site);
  await answerOf(site);
  function ask(name: string, input?: unknown): Promise<unknown> {
    site.send({ name, input });
    return answerOf(site);
  }
  return {
    atCharger: ask,
    sell: (payment) => ask("sell", payment),
    async powerCycle() {
      await kill([site, server.child]);
      return boot(id, folder, natsConfig);
    },
  };
}

async function answerOf(site: ChildProcess): Promise<unknown> {
  const [{ output }] = (await once(site, "message", { signal: AbortSignal.timeout(60_000) })) as [{ output: unknown }];
  return output;
}
