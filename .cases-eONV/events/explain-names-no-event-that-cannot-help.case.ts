// explain does not say that an actor waits for an event when its state handles none.
import { actorKind, fromTask, operation, task } from "fractal-tree/app";
import { testApp } from "fractal-tree/testing";
import { setup } from "xstate";
import { verdict } from "./kit.js";

const capture = task("capture", operation<void, void>(), { delayMs: 60_000 });
const session = actorKind(
  "session",
  setup({ actors: { capture: fromTask(capture) } }).createMachine({
    initial: "capturing",
    states: { capturing: { invoke: { src: "capture", onDone: "paid" } }, paid: {} },
  }),
);
const app = await testApp({ name: "ev", actors: [session], tasks: capture.handler(() => {}) });
await app.actors.of(session).create("s-1");
await app.pass(0);
const { summary } = await app.actors.of(session).explain("s-1");
verdict(!/\ban event\b/.test(summary), summary);
