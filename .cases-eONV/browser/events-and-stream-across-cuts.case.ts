// While answers get lost and connections are cut, a browser's events are applied once and in order, and a stream of 400 chunks arrives intact, without a commit for each chunk.
import { isDeepStrictEqual } from "node:util";
import { actorKind, startApp } from "fractal-tree/app";
import { connectActors } from "fractal-tree/browser";
import { actorGateway, expose } from "fractal-tree/gateway";
import { assign, fromPromise, setup } from "xstate";
import { z } from "zod";
import { sleep, verdict, within } from "./kit.js";
import { until } from "./until.js";
import { behindProxy, signedIn } from "./wire.js";

const words = Array.from({ length: 400 }, (_, at) => `wörd ${at}${at % 7 === 0 ? "\n\n" : " "}`);
let [allowed, emitted, mayEnd] = [0, 0, false];
const answer = fromPromise(async ({ emit }) => {
  while (!mayEnd) {
    while (emitted < allowed) emit({ type: "token", text: words[emitted++] });
    await sleep(5);
  }
  return words.join("");
});
const machine = setup({ actors: { answer } }).createMachine({
  context: ({ input }: any) => ({ owner: input.owner, notes: [] as number[], answer: "" }),
  on: { note: { actions: assign({ notes: ({ context, event }) => [...context.notes, event.number] }) } },
  initial: "idle",
  states: {
    idle: { on: { ask: "answering" } },
    answering: {
      tags: ["busy"],
      invoke: {
        id: "answer",
        src: "answer",
        onDone: { target: "idle", actions: assign({ answer: ({ event }) => event.output }) },
      },
    },
  },
});
const chat = actorKind("chat", machine);

const app = await startApp({ name: "helpdesk", storage: "memory", actors: [chat] });
const gateway = actorGateway(app, {
  basePath: "/actors",
  authenticate: (request) => (request.headers.get("authorization") === "ann" ? { id: "ann" } : null),
  kinds: [
    expose(chat, {
      allow: ({ user, id }) => id.startsWith(`${user.id}/`),
      input: ({ user }) => ({ owner: user.id }),
      events: { ask: true, note: z.looseObject({ number: z.number() }) },
      context: ({ context }) => ({ notes: context.notes, answer: context.answer }),
      emits: ["token"],
    }),
  ],
});
const wire = await behindProxy(gateway.node);
const ref = connectActors<typeof gateway>(
  wire.url,
  signedIn(() => "ann"),
).ref("chat", "ann/c-1", { create: true });
const chunks: { run: string; offset: number; text: string }[] = [];
const notesShown: number[] = [];
ref.on("token", ({ text }, { run, offset }) => chunks.push({ run, offset, text }));
await ref.ready;
ref.subscribe((snapshot) => notesShown.push(snapshot.context.notes.length));

const chats = app.actors.of(chat);
const stored = async () => (await chats.get("ann/c-1")).context;
const isBusy = (await ref.request({ type: "ask" })).hasTag("busy");
const chunksAtServer: typeof chunks = [];
void (async () => {
  for await (const { run, offset, event } of chats.stream("ann/c-1", { signal: AbortSignal.timeout(140_000) }))
    chunksAtServer.push({ run, offset, text: event.text });
})();
await sleep(500);

for (let round = 0; round < 5; round++) {
  wire.mute();
  for (let at = 0; at < 20; at++) ref.send({ type: "note", number: round * 20 + at });
  allowed += 40;
  for (let tries = 0; tries < 200 && (await stored()).notes.length === round * 20; tries++) await sleep(25);
  await until("the chunks are emitted", () => emitted === allowed);
  await sleep(100);
  wire.cut(); // a note has been applied and 40 chunks have been sent, and the client has heard of none of it
  allowed += 40;
  await until(`the chunks of round ${round} arrive`, () => chunks.length >= allowed, 30_000);
  await until(
    `the notes of round ${round} are shown`,
    () => ref.getSnapshot().context.notes.length >= (round + 1) * 20,
    30_000,
  );
}
await until("the reader on the server has all chunks", () => chunksAtServer.length >= 400, 30_000);
mayEnd = true;
await until("the committed answer is shown", () => !ref.getSnapshot().hasTag("busy"), 30_000);
const last = await within(30_000, ref.request({ type: "note", number: 100 }));

const { context, revision } = await chats.get("ann/c-1");
const numbers = Array.from({ length: 101 }, (_, at) => at);
const intact = words.map((text, offset) => ({ run: chunks[0].run, offset, text }));
const holds = {
  isBusy,
  areNotesOnceAndInOrder: isDeepStrictEqual(context.notes, numbers),
  isRequestAnsweredAfterCommit:
    last !== "late" && isDeepStrictEqual(last.context, { notes: numbers, answer: words.join("") }),
  neverGoesBack: notesShown.length > 0 && notesShown.every((count, at) => count >= (notesShown[at - 1] ?? 0)),
  isStreamIntact: typeof chunks[0].run === "string" && isDeepStrictEqual(chunks, intact),
  isStreamIntactAtServer: isDeepStrictEqual(chunksAtServer, intact),
  isOwnerFromServer: context.owner === "ann",
  hasNoCommitPerChunk: revision <= 110, // the creation, the question, 101 notes and the answer make 104
};
const failed = Object.keys(holds).filter((name) => !holds[name]);
verdict(failed.length === 0, { failed, notes: context.notes.length, chunks: chunks.length, revision });
