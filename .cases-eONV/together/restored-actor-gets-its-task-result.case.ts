// After a running folder application is backed up and restored with the documented commands, no actor waits for ever for a task that ended during the backup.
import { readdirSync } from "node:fs";
import { actorKind, fromTask, operation, startApp, task } from "fractal-tree/app";
import { setup } from "xstate";
import { comesAbout, command, quiet, until } from "./handoffs-kit.js";
import { scratchFolder, sleep, verdict } from "./kit.js";

const charge = task("charge", operation<void, string>());
const machine = setup({ actors: { charge: fromTask(charge) } }).createMachine({
  initial: "charging",
  states: { charging: { invoke: { src: "charge", onDone: "paid", onError: "failed" } }, paid: {}, failed: {} },
});
const order = actorKind("order", machine);

let [started, answer] = [0, (): void => {}];
const bankAnswers = new Promise<void>((resolve) => (answer = resolve));
const tasks = charge.handler(async () => (started++, await bankAnswers, "receipt"));
const folder = scratchFolder();
const start = (dir: string) =>
  startApp({ name: "shop", storage: `file:${folder}/${dir}`, actors: [order], tasks, logger: quiet });
const ids = ["o-1", "o-2", "o-3"];

const live = await start("data");
await Promise.all(ids.map((id) => live.actors.of(order).create(id)));
await until("the tasks run", () => started === ids.length);
await command("backup", `${folder}/saved`, "--actors", "--dir", `${folder}/data`);
answer(); // the application goes on between the two commands
await Promise.all(ids.map((id) => live.actors.of(order).until(id, "paid", { timeoutMs: 60_000 })));
await sleep(1_000);
await command("backup", `${folder}/saved/shop.backup`, "--dir", `${folder}/data`, "--log", "shop");
await live.stop();

await command(
  "restore",
  ...readdirSync(`${folder}/saved`).map((file) => `${folder}/saved/${file}`),
  "--dir",
  `${folder}/restored`,
);
const restored = await start("restored");
const orders = restored.actors.of(order);
const waiting = () => orders.list({ state: "charging", status: "active" });
const goOn = await comesAbout(async () => (await waiting()).length === 0, 25_000);
const saw = {
  stillWaiting: (await waiting()).length,
  tasks: (await restored.tasks.list({ type: "charge" })).map(({ state }) => state),
};
verdict(goOn, saw);
