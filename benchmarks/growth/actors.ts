/** Durable and live actors, among many callers or many actors. */
import { actorKind, liveKind } from "fractal-tree/app";
import { createMachine } from "xstate";
import { ADD, door, startReplica } from "./systems.js";
import { closedLoops, Counter, fill, type Load, PATIENT, rounds, type Workload } from "./workload.js";

const HOUR_MS = 3_600_000;

/** Each event sets its timer again. */
const session = createMachine({
  initial: "active",
  states: {
    active: { after: { [HOUR_MS]: "expired" }, on: { add: { target: "active", reenter: true } } },
    expired: {},
  },
});

export const ACTORS: readonly Workload[] = [
  { label: "an event to one durable actor, by callers", size: 1_000, items: 30_000, start: oneActor },
  { label: "an event to a durable actor, by actors with a timer", size: 1_500, items: 5_000, start: manyActors },
  { label: "a broadcast's delivery, by members of the room", size: 1_000, items: 100_000, start: room },
];

async function oneActor(size: number): Promise<Load> {
  const kind = actorKind("door", door);
  const app = await startReplica({ actors: [kind] });
  const doors = app.actors.of(kind);
  await doors.create("front");
  return closedLoops(app, size, () => doors.send("front", ADD, PATIENT));
}

/** Both sizes exceed `maxAwake`, so each event loads its actor. */
async function manyActors(size: number): Promise<Load> {
  const kind = actorKind("session", session);
  const app = await startReplica({ actors: [kind] });
  const sessions = app.actors.of(kind);
  await fill(size, (index) => sessions.create(`s${index}`));
  return closedLoops(app, 128, (index) => sessions.send(`s${index % size}`, ADD, PATIENT));
}

async function room(size: number): Promise<Load> {
  const deliveries = new Counter();
  const app = await startReplica();
  const members = app.live.of(liveKind("member", createMachine({ on: { add: { actions: deliveries.count } } })));
  await fill(size, async (index) => {
    const member = await members.start(`m${index}`);
    await member.join("lobby");
  });
  return rounds(app, size, () => Promise.all([deliveries.next(size), members.room("lobby").broadcast(ADD)]));
}
