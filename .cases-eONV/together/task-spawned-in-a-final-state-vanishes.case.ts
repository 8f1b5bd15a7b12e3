// A goodbye e-mail that a final state spawns with fromTask is sent, or the developer is told that it never will be.
import { actorKind, fromTask, operation, startApp, task } from "fractal-tree/app";
import { setup, spawnChild } from "xstate";
import { verdict, within } from "./kit.js";

const email = task("email", operation<string, void>());
const machine = setup({ actors: { email: fromTask(email) } }).createMachine({
  initial: "active",
  states: {
    active: { on: { cancel: "cancelled" } },
    cancelled: { type: "final", entry: spawnChild("email", { id: "goodbye", input: "goodbye" }) },
  },
});

let tell = (_: string): void => {};
const news = new Promise<string>((resolve) => (tell = resolve));
process.on("warning", ({ message }) => /goodbye|email/.test(message) && tell(`warned: ${message}`));

try {
  const subscription = actorKind("subscription", machine);
  const app = await startApp({
    name: "billing",
    storage: "memory",
    actors: [subscription],
    tasks: email.handler(() => tell("sent")),
  });
  await app.actors.of(subscription).create("s-1");
  await app.actors.of(subscription).send("s-1", { type: "cancel" });
  const outcome = await within(10_000, news);
  verdict(outcome !== "late", { outcome, tasks: (await app.tasks.list({ type: "email" })).length });
} catch (error) {
  verdict(/goodbye|email/.test(String(error)), { rejected: String(error) });
}
