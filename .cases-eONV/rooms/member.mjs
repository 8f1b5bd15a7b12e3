/** A member of a chat. It notes what it is told in the array that is its input. */
import { liveKind } from "fractal-tree/app";
import { createMachine } from "xstate";

export const machine = createMachine({
  context: ({ input }) => ({ heard: input }),
  on: {
    say: { actions: ({ context, event }) => context.heard.push(event.text) },
    "room.gap": { actions: ({ context, event }) => context.heard.push(`gap in ${event.room}`) },
    garbage: {
      actions: () => {
        throw new Error("a bad frame");
      },
    },
  },
});
export const member = liveKind("member", machine, { publicContext: () => ({}), restart: "transient" });
export const say = (text) => ({ type: "say", text });
export const idsIn = async (room) => (await room.members()).map(({ id }) => id).join();

export async function enter(app, id, room, meta) {
  const heard = [];
  const here = await app.live.of(member).start(id, heard);
  await here.join(room, meta);
  return { here, heard };
}
