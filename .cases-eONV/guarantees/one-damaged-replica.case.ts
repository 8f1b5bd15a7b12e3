// One flipped bit on the disk of one of three servers does not make a log unusable: every candidate leads, with all that was decided.
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { elect } from "fractal-tree";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { scratchFolder, sleep, verdict, within } from "./kit.js";
import { freePort, natsServer } from "./nats.js";
const dir = scratchFolder();
const ports = [await freePort(), await freePort(), await freePort()];
const routes = [await freePort(), await freePort(), await freePort()].map((port) => `nats://127.0.0.1:${port}`);
const start = (n: number) =>
  natsServer(ports[n]!, [
    "-n",
    `n${n}`,
    "-js",
    "-sd",
    `${dir}/${n}`,
    "--cluster_name",
    "shop",
    "--cluster",
    routes[n]!,
    "--routes",
    routes.join(),
  ]);
const servers = await Promise.all([0, 1, 2].map(start));
const log = jetStreamLog(await connectNats({ servers: `nats://127.0.0.1:${ports[0]}`, tree: "shop" }), { replicas: 3 });
for await (const term of elect("billing", { log })) {
  for (let n = 1; n <= 50; n++)
    await term.decide(() => ({ changes: [{ table: "counters", key: "bills", value: n }], result: null }));
  break;
}
await sleep(1_000);
servers[2]!.kill("SIGTERM");
await once(servers[2]!, "exit");
const file = `${dir}/2/jetstream/$G/streams/ft-shop-log-billing/msgs/1.blk`;
const bytes = readFileSync(file);
bytes[40]! ^= 1; // within the first record
writeFileSync(file, bytes);
await start(2);
await sleep(8_000);
let [outcome, tried]: [unknown, number] = [50, 0];
for (const untilMs = Date.now() + 20_000; tried < 20 && outcome === 50 && Date.now() < untilMs; tried++) {
  const election = elect("billing", { log });
  const bills = election
    .next()
    .then(({ value: term }) => term!.decide((tables) => ({ changes: [], result: tables.get("counters", "bills") })));
  outcome = await within(15_000, bills.catch(String));
  await election.close();
}
verdict(outcome === 50, { candidate: tried, outcome });
