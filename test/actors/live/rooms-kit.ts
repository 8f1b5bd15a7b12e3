/** A kind of member for the tests of rooms. It notes what it hears in the array that is its input. */
import { setup } from "xstate";
import { type LiveActorsOf, liveKind, type Room, type RoomGapEvent, sendToRoom } from "../../../src/app.js";

type Event = { type: "say"; text: unknown } | { type: "ask" } | { type: "garbage" } | RoomGapEvent;

export const say = (text: unknown) => ({ type: "say", text }) as const;

export const memberMachine = setup({
  types: { input: [] as unknown[], context: {} as { heard: unknown[] }, events: {} as Event },
}).createMachine({
  context: ({ input }) => ({ heard: input }),
  on: {
    say: { actions: ({ context, event }) => context.heard.push(event.text) },
    ask: { actions: [({ context }) => context.heard.push("question"), sendToRoom("member", "lobby", say("answer"))] },
    "room.gap": { actions: ({ context, event }) => context.heard.push(`gap in ${event.room}`) },
    garbage: { actions: () => JSON.parse("{") as void },
  },
});

export const member = liveKind("member", memberMachine);

export async function enter(members: LiveActorsOf<typeof memberMachine>, id: string, meta?: unknown) {
  const heard: unknown[] = [];
  const here = await members.start(id, heard);
  await here.join("lobby", meta);
  return { here, heard };
}

export async function idsIn(room: Pick<Room, "members">): Promise<string> {
  return (await room.members()).map(({ id }) => id).join();
}
