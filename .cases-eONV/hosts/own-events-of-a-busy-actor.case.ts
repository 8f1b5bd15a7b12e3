// Many actors write to one while its database pauses for a moment. No process crashes, so each event that it sends to itself is applied.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { actorKind, actors, logActors, postgresActors, sendToActor } from "fractal-tree/actors";
import pg from "pg";
import { assign, createMachine } from "xstate";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const [STATIONS, VOTES_EACH] = [100, 60];
const { connectionString } = await postgresServer();
const tally = actorKind(
  "tally",
  createMachine({
    context: { received: 0, checked: 0 },
    on: {
      vote: {
        actions: [
          assign({ received: ({ context }) => context.received + 1 }),
          ({ self }) => self.send({ type: "check" }),
        ],
      },
      check: { actions: assign({ checked: ({ context }) => context.checked + 1 }) },
    },
  }),
);
const station = actorKind(
  "station",
  createMachine({
    on: { close: { actions: Array.from({ length: VOTES_EACH }, () => sendToActor(tally, "total", { type: "vote" })) } },
  }),
);

const poll = createNode({ path: "poll", transport: memoryTransport() });
await poll.start();
await actors(poll).host([tally], { state: postgresActors({ connectionString }) });
await actors(poll).host([station], { state: logActors(memoryLog(), { shards: 64 }) });
const [tallies, stations] = [actors(poll).of(tally), actors(poll).of(station)];
const ids = Array.from({ length: STATIONS }, (_, at) => `station-${at}`);
await Promise.all([tallies.create("total"), ...ids.map((id) => stations.create(id))]);

const maintenance = new pg.Client({ connectionString });
await maintenance.connect();
await maintenance.query("begin; lock table fractal_tree.actors in share mode");
await Promise.all(ids.map((id) => stations.send(id, { type: "close" })));
await sleep(3_000);
await maintenance.query("commit");

const votes = STATIONS * VOTES_EACH;
const read = async () => (await tallies.get("total").catch(() => null))?.context;
let [now, unchanged] = [await read(), 0];
while (now?.checked !== votes && unchanged < 20) {
  await sleep(500);
  const next = await read();
  unchanged =
    next !== undefined && next.received === now?.received && next.checked === now?.checked ? unchanged + 1 : 0;
  now = next;
}
verdict(now?.checked === votes, { votes, ...now });
