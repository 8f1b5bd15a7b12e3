// A task with an input of 100 KB from connectApp is rejected or run, or at least a replica warns that it will never run.
import { connectApp, operation, startApp, task } from "fractal-tree/app";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const mail = task("mail", operation<string, void>());
const { connectionString: storage } = await postgresServer();
const warnings: string[] = [];
const note = (fields: unknown, message?: string) => void warnings.push(JSON.stringify([fields, message]));
const logger = { debug() {}, info() {}, warn: note, error: note };
let sent = 0;
const app = await startApp({
  name: "shop",
  storage,
  logger,
  failoverMs: 30_000,
  tasks: mail.handler(() => void sent++),
});

const shop = await connectApp({ name: "shop", storage });
const isRejected = await shop.tasks.create(mail, "x".repeat(100_000), { id: "invoice-17" }).then(
  () => false,
  () => true,
);
const isNoticed = () => isRejected || sent > 0 || warnings.some((line) => /invoice-17|mail|TOO_LARGE/.test(line));
for (let tries = 0; tries < 150 && !isNoticed(); tries++) await sleep(100);
verdict(isNoticed(), { isRejected, sent, warnings, state: (await app.tasks.get("invoice-17"))?.state });
