/** One replica, with the handles of its live actors in a map by id. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { type LiveHandle, liveKind, startApp } from "fractal-tree/app";
import { heapBytes } from "../harness/heap.js";
import { BEAT, connection, cpuMs, type IdRange, idsIn, rateOf } from "./load.js";

export interface ReplicaSettings {
  readonly name: string;
  readonly storage: string;
  /** Its actors have this in their context. */
  readonly place: string;
}

const GETS_IN_FLIGHT = 1_000;

export type Replica = Awaited<ReturnType<typeof openReplica>>;

export async function openReplica({ name, storage, place }: ReplicaSettings) {
  const app = await startApp({ name, storage, ...(storage !== "memory" && { schema: name }) });
  const devices = app.live.of(liveKind("device", connection, { actorsMax: 10_000_000 }));
  const handles = new Map<string, LiveHandle<typeof connection>>();

  async function untilMembers(room: string, count: number): Promise<void> {
    for await (const { members } of devices.room(room).watch()) if (members.length === count) return;
  }

  return {
    untilMembers,
    /** Each join has its own iteration of the event loop, as that of a new socket has. */
    join: async (room: string, count: number): Promise<void> => {
      const watched = untilMembers(room, count);
      for (const id of idsIn({ from: 0, count })) {
        await handles.get(id)?.join(room, { place });
        await nextTurn();
      }
      await watched;
    },
    heapBytes: async (): Promise<number> => heapBytes(),
    cpuMs: async (): Promise<number> => cpuMs(),
    isRoot: async (): Promise<boolean> => app.isRoot,
    start: async (range: IdRange): Promise<void> => {
      const started = await Promise.all(idsIn(range).map((id) => devices.start(id, { place })));
      for (const here of started) handles.set(here.id, here);
    },
    sendHere: async (rounds: number): Promise<void> => {
      for (let round = 0; round < rounds; round++) for (const here of handles.values()) await here.send(BEAT);
    },
    rateTo: (range: IdRange, forMs: number): Promise<number> =>
      rateOf(idsIn(range), forMs, (id) => devices.send(id, BEAT)),
    untilAllReplaced: async (): Promise<void> => {
      for (const here of handles.values()) {
        if ((await here.ended) !== "replaced") throw new Error(`${here.id} has ended without a successor`);
      }
      handles.clear();
    },
    count: async (): Promise<number> => (await devices.count()).total,
    /** `start` waits only three seconds, so the registration of many actors may go on after it has resolved. */
    untilFound: async (number: number, at: string): Promise<void> => {
      const [id = ""] = idsIn({ from: number, count: 1 });
      for await (const view of devices.watch(id)) if (view?.context.place === at) return;
    },
    /** Reads each actor, and rejects unless it runs at the place. */
    find: async (range: IdRange, at: string): Promise<void> => {
      const ids = idsIn(range).values();
      async function readRest(): Promise<void> {
        for (const id of ids)
          if ((await devices.get(id))?.context.place !== at) throw new Error(`${id} is not at ${at}`);
      }
      await Promise.all(Array.from({ length: GETS_IN_FLIGHT }, readRest));
    },
    stop: (): Promise<void> => app.stop(),
  };
}
