/** Replicas of the previous release are replaced one by one with this build's, while the application is in use. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { sized } from "../support/sample.js";
import { modulesOf, PREVIOUS } from "./releases.js";

const PROGRAM = new URL("deployed-replica.mjs", import.meta.url);

/** The releases of the replicas that follow the first one. Each release is the root while the other one runs beside it. */
const DEPLOYS = ["current", PREVIOUS, "current", "current"];

const CASES = [
  { transport: "PostgreSQL", deploys: DEPLOYS.slice(0, sized({ sample: 2, whole: DEPLOYS.length })) },
  { transport: "NATS", deploys: DEPLOYS.slice(0, sized({ sample: 1, whole: DEPLOYS.length })) },
];

interface Report {
  readonly effect: string;
  readonly order: string;
}

test.for(CASES)("over $transport, each effect of an order happens once during a deploy", async (each) => {
  const { transport, deploys } = each;
  await using nats = transport === "NATS" ? await startNatsServer() : null;
  await using postgres = await startPostgres(await findPostgres());
  const reports: Report[] = [];
  const ordersWith = (effect: string): string[] =>
    reports.filter((report) => report.effect === effect).map(({ order }) => order);
  const ticks = (): number => ordersWith("email").filter((order) => order === "tick").length;

  let started = 0;
  async function launch(release: string) {
    const id = `replica${++started}`;
    const modules = await modulesOf(release);
    const settings = { id, modules, database: postgres.connectionString, nats: nats?.url, patienceMs: PATIENCE_MS };
    const child = fork(PROGRAM, [JSON.stringify(settings)], { execArgv: [] });
    onTestFinished(() => void child.kill("SIGKILL"));
    child.on("message", (report: Report) => reports.push(report));
    const closed = once(child, "close");
    const placed = (): number => ordersWith("placed").filter((order) => order.startsWith(`${id}-`)).length;
    return {
      id,
      /** Resolves when tasks of every size have gone to this worker, and their results have come back intact. */
      async echoesAt(worker: string) {
        const before = ordersWith("echoed").length;
        child.send(worker);
        await expect.poll(() => child.exitCode ?? ordersWith("echoed").slice(before)).toEqual([worker]);
      },
      async works() {
        const [placedBefore, ticksBefore] = [placed(), ticks()];
        await expect.poll(() => child.exitCode ?? (placed() > placedBefore && ticks() > ticksBefore)).toBe(true);
      },
      async stop() {
        child.kill("SIGTERM");
        expect(await closed).toEqual([0, null]);
      },
    };
  }

  const running = [await launch(PREVIOUS)];
  for (const release of deploys) {
    await running.at(-1)?.works();
    running.push(await launch(release));
    await Promise.all(running.map((replica) => replica.works()));
    for (const creator of running) for (const worker of running) await creator.echoesAt(worker.id);
    await running.shift()?.stop();
  }

  const placed = new Set(ordersWith("placed"));
  for (const effect of ["charge", "pack", "email", "done"]) {
    const seen = (): string[] => ordersWith(effect).filter((order) => placed.has(order));
    await expect.poll(() => new Set(seen()).size).toBe(placed.size);
    expect({ effect, orders: seen().toSorted() }).toEqual({ effect, orders: [...placed].toSorted() });
  }
  await running.shift()?.stop();
});
