/** Live actors: their heap and CPU, their idle cost, calls between replicas, how soon they are found after a move, and rooms. */
import { startServer } from "../app/server.js";
import type { Bench, BenchOptions, Measure, Reading } from "../harness/bench.js";
import { measureBroadcasts, measureKill } from "./broadcasts.js";
import { startIdlePair } from "./idle.js";
import { measureJoins } from "./joins.js";
import { measureHeap, measureSend } from "./local.js";
import { measureReconnects, measureRootChange, type Move } from "./moves.js";
import { measureRemote } from "./remote.js";

const PARTS = ["heap", "send", "remote", "broadcasts", "joins", "kill", "reconnects", "root", "idle"] as const;

/** A replica polls faster for a minute after its start. */
const FULL = { actors: 20_000, rounds: 100, remoteMs: 1_000, settleMs: 65_000, windowMs: 7_000 };
const SMOKE = { actors: 20, rounds: 1, remoteMs: 50, settleMs: 0, windowMs: 300 };
const FULL_CHAT = { rooms: 20, broadcasts: 250, fullLoadMs: 1_000, killMs: 4_000 };
const SMOKE_CHAT = { rooms: 1, broadcasts: 2, fullLoadMs: 50, killMs: 100 };

export const live: Bench = {
  name: "live",
  question: "What does a live actor cost, and how fast is it reached from another replica?",
  runs: 3,
  warmUps: 0,
  long: { runs: 5 },
  baseline: "XState",
  comparedWith: {
    "ten times as many": "live actors",
    rooms: "socket.io",
    "rooms on NATS": "socket.io on Redis",
  },
  parts: PARTS,
  goals: { "live actors, local event, CPU": { is: "<=", limit: 2, against: "XState" } },
  notes: [
    "The heap is that of 20,000 actors with one timer each, in a replica that is also the root. It includes their handles and the root's list of ids, but no callback on `ended`.",
    "Each local event of a live actor is awaited. XState's `send` returns nothing to await.",
    "Remote events go over PostgreSQL to 100 actors, with one in flight for each. `emitWithAck` is answered by a client in the other server's process, and `serverSideEmitWithAck` by that server itself. Neither runs a machine.",
    "Each idle application has a root and a second replica, which holds the actors. The statements are those of both.",
    "10,000 actors reconnect at once, and the root stops in order with 20,000. The time includes a `get` of every actor from another replica. The CPU time is that of the remaining replicas until the root has all ids; for a root change it includes the handover, which does not grow with the actors.",
    "Broadcasts go from a client to its room: 500 WebSockets in rooms of 25 on three servers, one at a time for the CPU time and 100 at a time for the rate. Both products have the same plain clients. The CPU time is that of the servers and of what carries their messages: PostgreSQL, NATS or Redis. socket.io runs no machine.",
    "The killed replica is the root, on PostgreSQL with a `failoverMs` of 3,000. A delay lasts until the last member on the other two replicas has the message, at about 100 broadcasts a second for four seconds.",
    "1,000 or 10,000 running actors join one room as fast as they can, while two replicas watch it.",
    "--operations sets the number of actors, of which half reconnect or join. --minutes sets the length of a run of remote events.",
  ],
  stage: measureAll,
};

async function measureAll(options: BenchOptions, measure: Measure): Promise<void> {
  const isSmoke = options.length === "smoke";
  const sizes = isSmoke ? SMOKE : FULL;
  const actors = options.operations ?? sizes.actors;
  const remoteMs = options.minutes === null ? sizes.remoteMs : options.minutes * 60_000;
  const chat = { ...(isSmoke ? SMOKE_CHAT : FULL_CHAT), peers: options.peers };
  const wants = (part: (typeof PARTS)[number]): boolean => (options.part ?? part) === part;

  await using postgres = await startServer();
  const stage = { storage: postgres.connectionString, isSmoke };
  await using idle = wants("idle") ? await startIdlePair(postgres, stage, actors) : null;

  function measureMove(move: (move: Move) => Promise<Reading[]>, count: number): Promise<void> {
    const subjects = [
      { variant: "live actors", measure: () => move({ stage, count, readsAll: true }) },
      { variant: "ten times as many", measure: () => move({ stage, count: 10 * count, readsAll: false }) },
    ];
    return measure(subjects, { isSlow: true });
  }

  if (wants("heap")) await measureHeap(measure, stage, actors);
  if (wants("send")) await measureSend(measure, stage, sizes.rounds);
  if (wants("remote")) await measureRemote(measure, stage, remoteMs, options.peers);
  if (wants("broadcasts")) await measureBroadcasts(measure, chat);
  if (wants("joins")) await measureJoins(measure, stage, Math.ceil(actors / 20));
  if (wants("kill")) await measureKill(measure, stage.storage, chat);
  if (wants("reconnects")) await measureMove(measureReconnects, Math.ceil(actors / 2));
  if (wants("root")) await measureMove(measureRootChange, actors);
  await idle?.measure(measure, sizes);
}
