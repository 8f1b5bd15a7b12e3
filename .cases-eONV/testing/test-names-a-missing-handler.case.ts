// If a test forgets the handler of a task that an actor creates, a month passes with an error or a warning that names the task.
import { actorKind, enqueueTask, operation, task } from "fractal-tree/app";
import { testApp } from "fractal-tree/testing";
import { createMachine } from "xstate";
import { sleep, verdict } from "./kit.js";

const said: string[] = [];
process.on("warning", ({ message }) => said.push(message));

const receipt = task("send-receipt", operation<void, void>());
const order = actorKind("order", createMachine({ entry: enqueueTask(receipt, undefined) }));
try {
  const app = await testApp({ name: "shop", actors: [order] });
  await app.actors.of(order).create("o-1");
  await app.pass(30 * 86_400_000);
  await app.stop();
} catch (error) {
  said.push(String(error));
}
await sleep(100);
verdict(
  said.some((text) => text.includes("send-receipt")),
  { said },
);
