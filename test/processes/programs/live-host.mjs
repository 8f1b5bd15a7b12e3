/** A replica with a live and a durable actor, which both keep the question `keep` until `release`. Takes its options. */
import { assign, createMachine } from "xstate";
import { reply } from "fractal-tree";
import { actorKind, liveKind, startApp } from "fractal-tree/app";

const machine = createMachine({
  context: { kept: null },
  on: {
    keep: { actions: assign({ kept: ({ event }) => event.replyTo }) },
    release: { actions: reply(({ context }) => context.kept, "late") },
    ping: { actions: reply(({ event }) => event.replyTo, "pong") },
    exit: { actions: () => void setImmediate(() => process.exit(3)) },
  },
});
const options = JSON.parse(process.argv[2] ?? "");
const app = await startApp({ ...options, actors: [actorKind("order", machine)], logger: "silent" });
await app.live.of(liveKind("session", machine)).start("ann");
console.log("ready");
