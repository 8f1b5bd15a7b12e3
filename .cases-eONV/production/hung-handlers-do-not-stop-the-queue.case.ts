// Handlers that have timed out and never return do not silently stop all tasks: others run, or /livez asks for a restart.
import { createServer } from "node:http";
import { healthHandler, operation, startApp, task } from "fractal-tree/app";
import { freePort, sleep, verdict, within } from "./kit.js";
import { postgresServer } from "./postgres.js";

const logger = { debug() {}, info() {}, warn() {}, error() {} };
const upload = task("upload", operation<number, void>(), { timeoutMs: 1_000, retry: { maxAttempts: 1 } });
const mail = task("mail", operation<string, string>());
const { connectionString: storage } = await postgresServer();
const tasks = {
  ...upload.handler(() => new Promise<void>(() => {})), // a client whose callback never comes
  ...mail.handler(() => "sent"),
};
const app = await startApp({ name: "shop", storage, logger, failoverMs: 30_000, tasks });
const health = healthHandler(app);
const port = await freePort();
createServer((request, response) => void health(request, response)).listen(port, "127.0.0.1");

for (let number = 0; number < 10; number++) await app.tasks.create(upload, number);
await sleep(3_000);
const { id, result } = await app.tasks.create(mail, "password reset");
const outcome = await within(65_000, result);
const { status } = await fetch(`http://127.0.0.1:${port}/livez`);
const { running } = (await app.tasks.stats()).tasks;
verdict(outcome === "sent" || status === 503, {
  outcome,
  status,
  running,
  why: (await app.tasks.explain(id))?.explanation,
});
