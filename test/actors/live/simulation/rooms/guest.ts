/** The kind of live actor that joins rooms. It records what it receives, and answers the broadcasts that name it. */
import { createMachine } from "xstate";
import { liveKind, type LiveKind, type RoomGapEvent, sendToRoom } from "../../../../../src/app.js";
import { type Guest, QUEUE_MAX } from "./records.js";

export interface Say {
  readonly type: "say";
  readonly room: string;
  readonly number: number;
  /** The id that is to answer. */
  readonly asks?: string | undefined;
  readonly padding?: string;
}

export interface GuestPort {
  booted(guest: Guest): void;
  received(guest: Guest, event: Say | RoomGapEvent): void;
  answer(guest: Guest, room: string): Say;
}

interface Args<Event = Say> {
  readonly context: { readonly guest: Guest };
  readonly event: Event;
}

export function guestKind(port: GuestPort): LiveKind {
  const receive = ({ context, event }: Args<Say | RoomGapEvent>): void => port.received(context.guest, event);
  const answer = sendToRoom(
    "guest",
    ({ event }: Args) => event.room,
    ({ context, event }: Args) => port.answer(context.guest, event.room),
  );
  const machine = createMachine({
    types: {} as { context: Args["context"]; events: Say | RoomGapEvent | { type: "crash" }; input: Guest },
    context: ({ input }) => ({ guest: input }),
    entry: ({ context }) => port.booted(context.guest),
    on: {
      say: [
        { guard: ({ context, event }) => event.asks === context.guest.id, actions: [receive, answer as never] },
        { actions: receive },
      ],
      "room.gap": { actions: receive },
      crash: {
        actions: () => {
          throw new Error("on purpose");
        },
      },
    },
  });
  return liveKind("guest", machine, { restart: "transient", queueMax: QUEUE_MAX });
}
