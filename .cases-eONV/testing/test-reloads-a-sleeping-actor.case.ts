// An actor that has slept for longer than idleMs decides the same under testApp as in production, where it is loaded from its snapshot.
import {
  actorKind,
  type App,
  fromTask,
  HandlerError,
  operation,
  startApp,
  task,
  taskFailureOf,
} from "fractal-tree/app";
import { testApp } from "fractal-tree/testing";
import { assign, setup } from "xstate";
import { sleep, verdict } from "./kit.js";

const charge = task("charge", operation<void, void, { DECLINED: undefined }>());
const machine = setup({ actors: { charge: fromTask(charge) } }).createMachine({
  context: { error: null as unknown },
  initial: "charging",
  states: {
    charging: {
      invoke: { src: "charge", onError: { target: "grace", actions: assign({ error: ({ event }) => event.error }) } },
    },
    grace: {
      after: {
        5_000: [
          { guard: ({ context }) => taskFailureOf(charge, context.error)?.code === "DECLINED", target: "suspended" },
          { target: "active" },
        ],
      },
    },
    suspended: {},
    active: {},
  },
});
const account = actorKind("account", machine, { idleMs: 300 });
const tasks = charge.handler(() => Promise.reject(new HandlerError("DECLINED", { retryable: false })));
const options = {
  name: "shop",
  storage: "memory",
  actors: [account],
  tasks,
  logger: { debug() {}, info() {}, warn() {}, error() {} },
} as const;

async function outcome(app: App, pass: (ms: number) => Promise<unknown>) {
  await app.actors.of(account).create("ada");
  await pass(9_000);
  const { value } = (await app.actors.of(account).get("ada"))!;
  await app.stop();
  return value;
}

const production = await outcome(await startApp(options), sleep);
const app = await testApp(options);
const test = await outcome(app, app.pass);
verdict(test === production, { production, test });
