// `tasks.stats()`, which every scrape of the metrics calls, costs the process about the same when 25 times as many completed tasks are kept.
import { operation, startApp, task } from "fractal-tree/app";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const { connectionString } = await postgresServer();
const ping = task("ping", operation<number, void>());
const app = await startApp({
  name: "shop",
  storage: connectionString,
  failoverMs: 30_000,
  tasks: ping.handler(() => {}),
  parts: {
    tasks: { slots: 100, prefetch: 400 },
    services: { tasks: { endedMax: 1_000_000, endedMs: 7 * 86_400_000 } },
  },
});

async function complete(count: number): Promise<void> {
  for (let done = 0; done < count; done += 1_000) {
    const created = await Promise.all(Array.from({ length: 1_000 }, (_, at) => app.tasks.create(ping, at)));
    await Promise.all(created.map(({ result }) => result));
  }
}

/** The least CPU time of one call in this process, in milliseconds. */
async function cpuOfStats(): Promise<number> {
  await sleep(2_000);
  let least = Infinity;
  for (let call = 0; call < 20; call++) {
    const start = process.cpuUsage();
    await app.tasks.stats({ type: ping });
    await app.tasks.stats();
    const { user, system } = process.cpuUsage(start);
    least = Math.min(least, (user + system) / 1_000);
  }
  return least;
}

await complete(2_000);
const smallMs = await cpuOfStats();
await complete(48_000);
const largeMs = await cpuOfStats();
const { completed } = (await app.tasks.stats()).tasks;
verdict(completed === 50_000 && largeMs < Math.max(4 * smallMs, 5), { completed, smallMs, largeMs });
