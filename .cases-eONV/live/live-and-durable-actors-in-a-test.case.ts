// Under testApp, a durable actor calls a live one, the live one reports back when its timer fires, and a neighbour's crash harms neither.
import { actorKind, callLive, liveKind, sendToActor } from "fractal-tree/app";
import { testApp } from "fractal-tree/testing";
import { createMachine } from "xstate";
import { verdict } from "./kit.js";

const HOUR = 3_600_000;
const charger = liveKind(
  "charger",
  createMachine({
    initial: "idle",
    on: {
      garbage: {
        actions: () => {
          throw new Error("bad frame");
        },
      },
    },
    states: {
      idle: { on: { start: "charging" } },
      charging: { after: { [HOUR]: { target: "idle", actions: sendToActor("session", "s-1", { type: "full" }) } } },
    },
  }),
);
const session = actorKind(
  "session",
  createMachine({
    context: ({ input }: any) => ({ charger: input }),
    initial: "starting",
    states: {
      starting: {
        invoke: {
          src: callLive(charger),
          input: ({ context }) => ({ id: context.charger, event: { type: "start" } }),
          onDone: "charging",
          onError: "offline",
        },
      },
      charging: { on: { full: "billing" } },
      billing: {},
      offline: {},
    },
  }),
);
const errors: unknown[] = [];
const logger = { debug() {}, info() {}, warn() {}, error: (_: unknown, message?: string) => void errors.push(message) };
const app = await testApp({ name: "grid", actors: [session], logger });
const [chargers, sessions] = [app.live.of(charger), app.actors.of(session)];

await chargers.start("cp-1");
const broken = await chargers.start("cp-2");
await sessions.create("s-1", "cp-1");
await sessions.create("s-2", "unplugged");
await broken.send({ type: "garbage" }).catch(() => {});
await app.pass(2 * HOUR);

const saw = [
  (await sessions.get("s-1"))?.value,
  (await sessions.get("s-2"))?.value,
  await broken.ended,
  (await chargers.count()).total,
  errors.length > 0,
];
verdict(saw.join() === "billing,offline,failed,1,true", saw);
