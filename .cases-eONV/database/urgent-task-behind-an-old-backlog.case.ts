// A task of the highest priority does not wait for another tenant's whole campaign, even if that has been queued for over nine minutes.
import { operation, startApp, task } from "fractal-tree/app";
import { sleep, verdict } from "./kit.js";
import { logger, until } from "./tools.js";
import { postgresServer } from "./postgres.js";

const MINUTE_MS = 200; // time passes faster here
const { connectionString: storage } = await postgresServer();
const [newsletter, reset] = [
  task("newsletter", operation<number, void>()),
  task("password-reset", operation<null, void>()),
];
let [sent, sentAtReset] = [0, -1];
const app = await startApp({
  name: "shop",
  storage,
  logger,
  failoverMs: 30_000,
  parts: { services: { tasks: { ageingMs: MINUTE_MS } } },
  tasks: {
    ...newsletter.handler(() => sleep(50).then(() => void sent++)),
    ...reset.handler(() => void (sentAtReset = sent)),
  },
});

await app.tasks.pause(newsletter);
await Promise.all(
  Array.from({ length: 2_500 }, (_, reader) => app.tasks.create(newsletter, reader, { fairKey: "large" })),
);
await sleep(10 * MINUTE_MS);
await app.tasks.resume(newsletter);
await until(() => sent >= 50, 30_000);

await app.tasks.create(reset, null, { priority: 9, fairKey: "small" });
const sentAtCreate = sent;
await until(() => sentAtReset >= 0 || sent - sentAtCreate > 1_500, 60_000);
const overtakenBy = (sentAtReset >= 0 ? sentAtReset : sent) - sentAtCreate;
verdict(sentAtReset >= 0 && overtakenBy < 200, { hasStarted: sentAtReset >= 0, newslettersSentMeanwhile: overtakenBy });
