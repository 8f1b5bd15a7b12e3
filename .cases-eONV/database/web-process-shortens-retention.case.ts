// The worker keeps completed tasks for a month, so that an id runs once. A deploy beside a web process without that option does not delete them.
import { operation, startApp, task } from "fractal-tree/app";
import { verdict } from "./kit.js";
import { logger } from "./tools.js";
import { postgresServer } from "./postgres.js";

const { connectionString: storage } = await postgresServer();
const charge = task("charge", operation<number, void>());
const shared = { name: "shop", storage, logger, failoverMs: 30_000 };
const startWorker = () =>
  startApp({
    ...shared,
    tasks: charge.handler(() => {}),
    parts: { tasks: { slots: 200 }, services: { tasks: { endedMs: 30 * 86_400_000, endedMax: 1_000_000 } } },
  });

const worker = await startWorker();
for (let first = 0; first < 10_500; first += 500) {
  const orders = Array.from({ length: 500 }, (_, at) => first + at);
  await Promise.all(
    orders.map(async (order) => (await worker.tasks.create(charge, order, { id: `charge-${order}` })).result),
  );
}
const before = (await worker.tasks.stats()).tasks.completed;

// Rejecting a process whose options would delete tasks is a good answer too.
const web = await startApp(shared).catch((error) => verdict(error.name === "InvalidOptionError", String(error)));
await worker.stop();
await startWorker();
await Promise.all(Array.from({ length: 100 }, async (_, at) => (await web.tasks.create(charge, 20_000 + at)).result));

const after = (await web.tasks.stats()).tasks.completed;
const { isNew } = await web.tasks.create(charge, 0, { id: "charge-0" });
verdict(after === before + 100 && !isNew, { completed: before + 100, kept: after, firstOrderIsChargedAgain: isNew });
