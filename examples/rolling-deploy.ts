/**
 * Teaches: a service of three kinds of processes (shop/), whose replicas are deployed anew while customers order.
 *
 *   nats-server &
 *   npm run build && npx tsx examples/rolling-deploy.ts
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { setTimeout as after } from "node:timers/promises";
import { fileURLToPath } from "node:url";

const { NATS_URL = "nats://127.0.0.1:4222" } = process.env;

async function freePort(): Promise<string> {
  await using server = createServer().listen(0);
  await once(server, "listening");
  return String((server.address() as AddressInfo).port);
}

/** As Kubernetes does it: a process counts once /readyz says so. */
async function start(program: string, VERSION = "v1"): Promise<{ child: ChildProcess; url: string }> {
  const PORT = await freePort();
  const file = fileURLToPath(new URL(`shop/${program}.mjs`, import.meta.url));
  const child = spawn(process.execPath, [file], { env: { NATS_URL, PORT, VERSION }, stdio: "inherit" });
  process.once("exit", () => child.kill());
  const url = `http://127.0.0.1:${PORT}`;
  while ((await fetch(`${url}/readyz`).catch(() => null))?.ok !== true) {
    if (child.exitCode !== null) throw new Error(`${program} did not start`);
    await after(100);
  }
  return { child, url };
}

async function stop({ child }: { child: ChildProcess }): Promise<void> {
  child.kill("SIGTERM");
  await once(child, "exit");
}

const root = await start("root");
const replicas = [await start("orders"), await start("orders")];
const gateway = await start("gateway");

const answers = new Map<string, number>();
async function order(): Promise<void> {
  const answer = await (await fetch(`${gateway.url}/A1`, { method: "POST", headers: { connection: "close" } })).text();
  answers.set(answer, (answers.get(answer) ?? 0) + 1);
}

await order();
const orders: Promise<void>[] = [];
const customers = setInterval(() => orders.push(order()), 25);
for (const old of replicas.splice(0)) {
  replicas.push(await start("orders", "v2"));
  await stop(old);
}
clearInterval(customers);
await Promise.all([...orders, order()]);

for (const [answer, count] of answers) console.log(`${count} × ${answer}`); // an error would be a line of its own
for (const each of [gateway, ...replicas, root]) await stop(each);
