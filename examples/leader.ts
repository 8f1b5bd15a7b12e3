/**
 * Teaches: from three replicas to a leader in five minutes. Start a server, and this program in three terminals:
 *
 *   nats-server -js --store_dir ./nats-data
 *   npm run build && npx tsx examples/leader.ts
 *
 * Then end the one that leads, by Ctrl-C or by kill -9, and look at the others.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { elect } from "fractal-tree";
import { connectNats, jetStreamLog } from "fractal-tree/nats";

const transport = await connectNats({ servers: process.env["NATS_URL"] ?? "nats://127.0.0.1:4222", tree: "acme" });
const leaving = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => leaving.abort());

console.log(`${process.pid} stands for election`);
for await (const { signal, token } of elect("billing", { log: jetStreamLog(transport), signal: leaving.signal })) {
  console.log(`${process.pid} leads with token ${token}`);
  await bill(signal);
  console.log(`${process.pid} leads no more`);
}
await transport.close();

/** What only the leader does, until it may not any more. */
async function bill(signal: AbortSignal): Promise<void> {
  while (!signal.aborted) await sleep(1_000, null, { signal }).catch(() => {});
}
