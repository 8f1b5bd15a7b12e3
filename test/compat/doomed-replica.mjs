/** A replica that runs until it is killed. One that can be the root holds the task `long` when it reports its start. */
import { setTimeout as sleep } from "node:timers/promises";
import { startApp } from "../../dist/src/app.js";

process.once("disconnect", () => process.exit(1));
const options = JSON.parse(process.argv[2]);
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const tasks = options.canBeRoot ? { long: () => new Promise(() => {}) } : {};
const app = await startApp({ name: "shop", logger, tasks, ...options });
if (options.canBeRoot) {
  await app.tasks.create({ type: "long", id: "long" });
  while ((await app.tasks.explain("long")).state !== "running") await sleep(20);
}
process.send("started");
