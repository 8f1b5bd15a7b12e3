// With default options on PostgreSQL, a completed task keeps its id for the documented hour, also after 12,000 later tasks and a restart.
import { operation, startApp, task } from "fractal-tree/app";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const charge = task("charge", operation<string, string>());
const ping = task("ping", operation<number, void>());
let charges = 0;
const tasks = { ...charge.handler(({ input }) => (charges++, input)), ...ping.handler(() => {}) };
const options = {
  name: "shop",
  storage: (await postgresServer()).connectionString,
  failoverMs: 30_000,
  tasks,
  parts: { tasks: { slots: 100, prefetch: 400 } },
};

let app = await startApp(options);
await (
  await app.tasks.create(charge, "first", { id: "invoice-17" })
).result;
for (let done = 0; done < 12_000; done += 1_000) {
  const created = await Promise.all(Array.from({ length: 1_000 }, (_, n) => app.tasks.create(ping, n)));
  await Promise.all(created.map(({ result }) => result));
}
await app.stop();

app = await startApp(options);
const again = await app.tasks.create(charge, "repeated webhook", { id: "invoice-17" });
const result = await again.result;
verdict(!again.isNew && result === "first" && charges === 1, { isNew: again.isNew, result, charges });
