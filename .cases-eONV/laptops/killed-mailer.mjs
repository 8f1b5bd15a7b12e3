// Completes one task on the folder in its argument, and is then killed while idle.
import { setTimeout as sleep } from "node:timers/promises";
import { operation, startApp, task } from "fractal-tree/app";

const mail = task("mail", operation());
const app = await startApp({
  name: "shop",
  storage: process.argv[2],
  failoverMs: 120_000,
  tasks: mail.handler(() => "sent"),
});
await (
  await app.tasks.create(mail, null)
).result;
await sleep(500);
process.kill(process.pid, "SIGKILL");
