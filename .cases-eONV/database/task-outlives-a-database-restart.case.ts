// PostgreSQL restarts while a long task runs in the only replica. The handler goes on, so no second copy of the task starts beside it.
import { operation, startApp, task } from "fractal-tree/app";
import { sleep, verdict, within } from "./kit.js";
import { logger, until } from "./tools.js";
import { postgresServer } from "./postgres.js";

const server = await postgresServer();
const [invoices, ping] = [task("invoices", operation<null, void>()), task("ping", operation<null, void>())];
let [starts, running, runningMax, mayEnd] = [0, 0, 0, false];
const app = await startApp({
  name: "shop",
  storage: server.connectionString,
  failoverMs: 4_000,
  logger,
  tasks: {
    ...ping.handler(() => {}),
    // Like most handlers, it does not look at its signal.
    ...invoices.handler(async () => {
      starts++;
      runningMax = Math.max(runningMax, ++running);
      while (!mayEnd) await sleep(50);
      running--;
    }),
  },
});
const { result } = await app.tasks.create(invoices, null, { limit: { key: "invoices", max: 1 } });
await until(() => starts > 0, 20_000);

server.stop();
await sleep(6_000);
server.start();

await within(
  40_000,
  app.tasks.create(ping, null).then((created) => created.result),
);
await until(() => starts > 1, 10_000); // two leases and a half
mayEnd = true;
const end = await within(
  20_000,
  result.then(() => "completed", String),
);
verdict(runningMax === 1 && end === "completed", { starts, runningAtOnce: runningMax, end });
