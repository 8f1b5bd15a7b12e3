// A burst of posts reaches a healthy room that passes each one on to its members: every post arrives, however late, and none is given up.
import { createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors, sendToActor } from "fractal-tree/actors";
import { assign, createMachine } from "xstate";
import { sleep, verdict } from "./kit.js";

const POSTS = 1_500;
const counted = assign({ posts: ({ context }) => context.posts + 1 });
const names = Array.from({ length: 40 }, (_, at) => `member-${at}`);
const member = actorKind("member", createMachine({ context: { posts: 0 }, on: { posted: { actions: counted } } }));
const room = actorKind(
  "room",
  createMachine({
    context: { posts: 0 },
    on: { post: { actions: [counted, ...names.map((name) => sendToActor(member, name, { type: "posted" }))] } },
  }),
);
const author = actorKind(
  "author",
  createMachine({ on: { write: { actions: sendToActor(room, "lobby", { type: "post", text: "x".repeat(1_000) }) } } }),
);

const chat = createNode({ path: "chat", transport: memoryTransport() });
await chat.start();
await actors(chat).host([member, room, author]);
const [members, rooms, authors] = [actors(chat).of(member), actors(chat).of(room), actors(chat).of(author)];
await rooms.create("lobby");
await Promise.all(names.map((name) => members.create(name)));
await Promise.all(Array.from({ length: POSTS }, (_, at) => authors.create(`author-${at}`)));
await Promise.all(
  Array.from({ length: POSTS }, (_, at) => authors.send(`author-${at}`, { type: "write" }, { timeoutMs: 100_000 })),
);

for (const endMs = Date.now() + 100_000; ; await sleep(500)) {
  const arrived = (await members.get("member-39", { timeoutMs: 100_000 }).catch(() => null))?.context.posts;
  const givenUp = await rooms.deadLetters({ limit: POSTS });
  if ((arrived + givenUp.length < POSTS && Date.now() < endMs) || arrived === undefined) continue;
  verdict(arrived === POSTS, {
    posts: POSTS,
    arrived,
    givenUp: givenUp.length,
    reason: givenUp[0]?.reason,
    room: (await rooms.get("lobby")).status,
  });
}
