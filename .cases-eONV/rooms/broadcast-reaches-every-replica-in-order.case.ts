// Broadcasts reach a room's members on every replica once and in order, also those of a new replica without members that stops right afterwards.
import { startApp } from "fractal-tree/app";
import { sleep, verdict } from "./kit.js";
import { enter, idsIn, member, say } from "./member.mjs";
import { postgresServer } from "./postgres.js";
import { logger, until } from "./replicas.js";

const ROOM = "Köln/lot 7.*";
const options = { name: "chat", storage: (await postgresServer()).connectionString, failoverMs: 30_000, logger };
const [one, two] = [await startApp(options), await startApp(options)];
const [ada, cy, bob] = [
  await enter(one, "ada", ROOM),
  await enter(one, "cy", "elsewhere"),
  await enter(two, "bob", ROOM),
];
await one.live.of(member).room(ROOM).broadcast(say("hello"), { except: "ada" });
await until("bob hears what follows his join", () => bob.heard.length > 0);

const three = await startApp(options);
const room = three.live.of(member).room(ROOM);
const bids = Array.from({ length: 600 }, (_, bid) => bid);
await Promise.all(bids.map((bid) => room.broadcast(say(bid))));
const present = await idsIn(room);
await three.stop();
await until("the last bid arrives", () => ada.heard.includes(599) && bob.heard.includes(599));
await sleep(1_000);

const isRight = ada.heard.join() === bids.join() && bob.heard.join() === ["hello", ...bids].join();
verdict(isRight && cy.heard.length === 0 && present === "ada,bob", {
  isRight,
  ada: ada.heard.length,
  bob: bob.heard.length,
  cy: cy.heard,
  present,
});
