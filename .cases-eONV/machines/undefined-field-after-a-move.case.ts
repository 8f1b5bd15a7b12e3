// Two actors that get the same events reach the same state, although one was loaded again in between and its context has fields that are undefined.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { actorKind, actors, logActors } from "fractal-tree/actors";
import { assign, createMachine } from "xstate";
import { verdict } from "./kit.js";

const machine = createMachine({
  context: { signed: { buyer: undefined, seller: undefined } as Record<string, true | undefined> },
  initial: "signing",
  states: {
    signing: {
      on: {
        sign: { actions: assign({ signed: ({ context, event }) => ({ ...context.signed, [event.party]: true }) }) },
      },
      always: { guard: ({ context }) => Object.values(context.signed).every(Boolean), target: "binding" },
    },
    binding: {},
  },
});
const contract = actorKind("contract", machine);
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
const log = memoryLog();
const host = () => actors(node).host([contract], { state: logActors(log, { shards: 1 }) });
const contracts = actors(node).of(contract);

const first = await host();
await contracts.create("moved");
await first.stop();
await host();
await contracts.create("awake");

const awake = await contracts.send("awake", { type: "sign", party: "buyer" });
const moved = await contracts.send("moved", { type: "sign", party: "buyer" });
verdict(awake.value === moved.value, { awake: awake.value, moved: moved.value });
