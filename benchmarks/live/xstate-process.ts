/** The benchmark's machine on plain XState, with its actors in a map by id. */
import { type Actor, createActor } from "xstate";
import { serveParent } from "../app/remote.js";
import { programInput } from "../harness/child-process.js";
import { heapBytes } from "../harness/heap.js";
import { BEAT, connection, cpuMs, type IdRange, idsIn } from "./load.js";

const actors = new Map<string, Actor<typeof connection>>();

const methods = {
  heapBytes: async (): Promise<number> => heapBytes(),
  cpuMs: async (): Promise<number> => cpuMs(),
  start: async (range: IdRange): Promise<void> => {
    for (const id of idsIn(range)) actors.set(id, createActor(connection, { input: { place: "r0" } }).start());
  },
  sendHere: async (rounds: number): Promise<void> => {
    for (let round = 0; round < rounds; round++) for (const actor of actors.values()) actor.send(BEAT);
  },
};

/** A process that runs the machine. A replica has these methods too. */
export type Runner = typeof methods;

programInput();
serveParent(methods);
