/** A process of the benchmark `supervision`: a child sends events to a parent whose context has a given size. */
import { createNode, machineAt, memoryTransport } from "fractal-tree";
import { assign, createMachine, enqueueActions } from "xstate";
import { programInput, reportToParent } from "../harness/child-process.js";
import { cpuInBatches } from "./readings.js";

/** A round's events travel in one call. */
const ROUND_EVENTS = 10;
const RECORD_BYTES = 60;

const { contextBytes, rounds } = programInput() as { readonly contextBytes: number; readonly rounds: number };
let endRound = (): void => {};

const player = createMachine({
  on: {
    play: {
      actions: enqueueActions(({ enqueue }) => {
        for (let count = 0; count < ROUND_EVENTS; count++) enqueue.sendParent({ type: "moved" });
      }),
    },
  },
});

const records = Array.from({ length: contextBytes / RECORD_BYTES }, (_, id) => ({ id, name: "x".repeat(45) }));

const match = createMachine({
  context: { records, moves: 0 },
  on: {
    moved: {
      actions: [
        assign({ moves: ({ context }) => context.moves + 1 }),
        ({ context }) => context.moves % ROUND_EVENTS === 0 && endRound(),
      ],
    },
  },
});

await using root = createNode({
  path: "match",
  transport: memoryTransport(),
  logger: "silent",
  machine: match,
  children: [{ id: "player", machine: player }],
});
await root.start();
await root.until("SYNCHRONIZED");

async function playRounds(): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    const ended = new Promise<void>((resolve) => (endRound = resolve));
    await machineAt(root, "match.player").send({ type: "play" });
    await ended;
  }
}

reportToParent([await cpuInBatches("sendParent", rounds * ROUND_EVENTS, playRounds)]);
