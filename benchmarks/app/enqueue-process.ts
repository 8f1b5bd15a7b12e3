/** A process that enqueues one job, and reports the CPU time since its start. It loads only what its product needs. */
import type { EnqueueInput } from "./first-enqueue.js";

interface Boss {
  start(): Promise<unknown>;
  createQueue(name: string): Promise<void>;
  send(name: string, data: object): Promise<unknown>;
}

const { product, connectionString, name, prepares } = JSON.parse(process.argv[2] ?? "") as EnqueueInput;
process.on("disconnect", () => process.exit());

if (product === "connectApp") {
  const { connectApp } = await import("fractal-tree/app");
  const shop = await connectApp({ name, storage: connectionString, schema: name });
  await shop.tasks.create({ type: "job", input: { n: 0 } });
} else {
  const { requirePeer } = await import("../peers/moleculer.js");
  const { PgBoss } = requirePeer("pg-boss") as { readonly PgBoss: new (options: object) => Boss };
  const boss = new PgBoss({ connectionString, migrate: prepares, supervise: false, schedule: false });
  await boss.start();
  if (prepares) await boss.createQueue(name);
  await boss.send(name, { n: 0 });
}
const { user, system } = process.cpuUsage();
process.send?.({ cpuMs: (user + system) / 1_000 });
