// Under testApp, durable, supervised and live machines send to a room. Everybody hears a question before the answer that a member gives to it.
import { actorKind, liveKind, sendToRoom } from "fractal-tree/app";
import { testApp } from "fractal-tree/testing";
import { createMachine } from "xstate";
import { verdict } from "./kit.js";

const HOUR = 3_600_000;
const heard: Record<string, string[]> = { ada: [], bot: [], cy: [] };
const note = ({ context, event }: any) => void heard[context.id]?.push(event.type);
const bidder = liveKind(
  "bidder",
  createMachine({
    context: ({ input }: any) => ({ id: input }),
    on: {
      lastCall: [
        {
          guard: ({ context }) => context.id === "bot",
          actions: [note, sendToRoom("bidder", "lot-7", { type: "bid" }, { except: ({ context }: any) => context.id })],
        },
        { actions: note },
      ],
      "*": { actions: note },
    },
  }),
);
const auction = actorKind(
  "auction",
  createMachine({
    context: ({ input }: any) => ({ room: input }),
    initial: "open",
    states: {
      open: { after: { [HOUR]: "closing" } },
      closing: { entry: sendToRoom(bidder, ({ context }: any) => context.room, { type: "lastCall" }) },
    },
  }),
);
const porter = createMachine({
  after: { [3 * HOUR]: { actions: sendToRoom(bidder, "lot-7", { type: "goodNight" }) } },
});

const app = await testApp({ name: "house", actors: [auction], children: [{ id: "porter", machine: porter }] });
const bidders = app.live.of(bidder);
const [ada, bot, cy] = [
  await bidders.start("ada", "ada"),
  await bidders.start("bot", "bot"),
  await bidders.start("cy", "cy"),
];
for (const here of [ada, bot, cy]) await here.join("lot-7", { name: here.id.toUpperCase() });
await app.actors.of(auction).create("a-1", "lot-7");
await app.pass(2 * HOUR);
await ada.leave("lot-7");
await bot.stop();
await app.pass(2 * HOUR);

const saw = {
  heard,
  members: (await bidders.room("lot-7").members()).map(({ id, meta }) => [id, meta]),
  total: (await bidders.count()).total,
};
const expected = {
  heard: { ada: ["lastCall", "bid"], bot: ["lastCall"], cy: ["lastCall", "bid", "goodNight"] },
  members: [["cy", { name: "CY" }]],
  total: 2,
};
verdict(JSON.stringify(saw) === JSON.stringify(expected), saw);
