// A hundred messages of 15 kB each have become dead letters: deadLetters() shows them, or as many as it can.
import { createClient, createNode } from "fractal-tree";
import { actorKind, actors, sendToActor } from "fractal-tree/actors";
import { connectNats } from "fractal-tree/nats";
import { createMachine } from "xstate";
import { freePort, sleep, verdict } from "./kit.js";
import { natsServer } from "./nats.js";

const port = await freePort();
await natsServer(port);
const connect = () => connectNats({ servers: `nats://127.0.0.1:${port}`, tree: "acme" });
const mailbox = actorKind("mailbox", createMachine({}));
const letter = actorKind(
  "letter",
  createMachine({
    on: { post: { actions: sendToActor(mailbox, "nobody", { type: "mail", html: "x".repeat(15_000) }) } },
  }),
);
const post = createNode({ path: "post", transport: await connect() });
await post.start();
await actors(post).host([mailbox, letter]);
await actors(post).of(letter).create("news");
for (let sent = 0; sent < 100; sent++) await actors(post).of(letter).send("news", { type: "post" });
for (let tries = 0; tries < 200 && (await actors(post).of(mailbox).deadLetters()).length < 100; tries++)
  await sleep(100);

const support = createClient({ root: "post", name: "support", transport: await connect() });
const shown = await actors(support)
  .of(mailbox)
  .deadLetters()
  .then(({ length }) => length, String);
verdict(typeof shown === "number" && shown > 0, shown);
