/** The rooms of each replica: guests come and go in one lobby, while the replica broadcasts to it and reads its members. */
import { setTimeout as sleep } from "node:timers/promises";
import * as library from "fractal-tree/app";
import { createMachine } from "xstate";
import type { ProcessJournal } from "../../process-journal.js";
import { sharedNowMs } from "../../records.js";
import type { Caller } from "../caller.js";
import type { AppEvent } from "../records.js";

const LOBBY = "lobby";
const PAUSES_MS = { visit: 2_000, broadcast: 500, read: 700 };
const VISIT_MAX_MS = 10_000;

interface Guest {
  readonly guest: string;
  readonly journal: ProcessJournal<AppEvent>;
}

type Event = { type: "say"; from: string; number: number } | library.RoomGapEvent;

const machine = createMachine({
  types: {} as { context: Guest; input: Guest; events: Event },
  context: ({ input }) => input,
  on: {
    say: {
      actions: ({ context: { guest, journal }, event: { from, number } }) =>
        journal.write({ type: "roomReceived", guest, from, number }),
    },
    "room.gap": { actions: ({ context: { guest, journal } }) => journal.write({ type: "roomGap", guest }) },
  },
});

export function startRoomLoad(caller: Caller, replica: string): void {
  const { app, journal, random } = caller;
  const guests = app.live.of(library.liveKind("guest", machine));
  const lobby = guests.room(LOBBY);
  let broadcasts = 0;
  const broadcast = async (): Promise<void> => {
    const number = ++broadcasts;
    const calledMs = sharedNowMs();
    await lobby.broadcast({ type: "say", from: replica, number });
    journal.write({ type: "roomBroadcast", number, calledMs });
  };
  // This guest stays, so that it meets every fault.
  void caller.track(visit(caller, guests, null));
  void caller.every(PAUSES_MS.visit, () => visit(caller, guests, random() * VISIT_MAX_MS));
  void caller.every(PAUSES_MS.broadcast, () => Promise.all([broadcast(), broadcast()]));
  void caller.every(PAUSES_MS.read, async () => {
    const calledMs = sharedNowMs();
    const members = await lobby.members();
    journal.write({ type: "roomRead", guests: members.map(({ id }) => id), calledMs });
  });
}

async function visit(
  caller: Caller,
  guests: library.LiveActorsOf<typeof machine>,
  forMs: number | null,
): Promise<void> {
  const { journal, random } = caller;
  const guest = caller.nextId("guest");
  const here = await guests.start(guest, { guest, journal });
  const leave = async (): Promise<void> => {
    journal.write({ type: "roomLeaving", guest });
    await (random() < 0.5 ? here.leave(LOBBY) : here.stop());
    journal.write({ type: "roomLeft", guest });
  };
  await here.join(LOBBY);
  journal.write({ type: "roomJoined", guest });
  if (forMs !== null) void sleep(forMs).then(() => caller.track(leave()));
}
