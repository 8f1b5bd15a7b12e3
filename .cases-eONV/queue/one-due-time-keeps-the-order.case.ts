// Tasks with the same runAt and a limit of 1 run in the order of their creation, as those with the same delayMs do.
import { operation, startApp, task } from "fractal-tree/app";
import { sleep, verdict } from "./kit.js";

const part = task("part", operation<number, void>(), { limit: { key: "thread-4", max: 1 } });

const ran: number[] = [];
const app = await startApp({
  name: "chat",
  storage: "memory",
  tasks: part.handler(({ input }) => void ran.push(input)),
});

const runAt = Date.now() + 4_000;
const created = [];
for (let number = 0; number < 30; number++) {
  created.push(await app.tasks.create(part, number, { runAt }));
  await sleep(2);
}
await Promise.all(created.map(({ result }) => result));
verdict(
  ran.every((number, place) => number === place),
  ran,
);
