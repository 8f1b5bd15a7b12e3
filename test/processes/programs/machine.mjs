/** A child in a thread or process of its own that runs a machine, over its own connection to NATS if `data` has a URL. */
import { callTree, createNode, runChild } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { assign, createMachine } from "xstate";

const machine = createMachine({
  context: ({ input }) => ({ generation: input, level: 0 }),
  output: ({ context }) => context.level,
  initial: "idle",
  on: { jam: { actions: jam }, spin: ".spinning", retire: ".retired" },
  states: {
    idle: { on: { start: "priming" } },
    priming: { after: { 5: "reading" } },
    reading: {
      invoke: {
        src: callTree("plant", "level"),
        onDone: { target: "pumping", actions: assign({ level: ({ event }) => event.output }) },
      },
    },
    pumping: {},
    spinning: { always: "turning" },
    turning: { always: "spinning" },
    retired: { type: "final" },
  },
});

function jam() {
  throw Object.assign(new Error("a stone"), { code: "JAMMED" });
}

/** @type {Awaited<ReturnType<typeof connectNats>> | undefined} */
let own;
await runChild(async ({ path, transport, generation, data }) => {
  if (typeof data === "string") own = await connectNats({ servers: data, tree: "t" });
  return createNode({ path, transport: own ?? transport, machine, input: generation, logger: "silent" });
});
await own?.close();
