// Two copies of a one-process program on one PostgreSQL database either get their actors' work done, or one of them reports the conflict.
import { createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors, postgresActors } from "fractal-tree/actors";
import { createMachine, fromPromise } from "xstate";
import { sleep, verdict, within } from "./kit.js";
import { postgresServer } from "./postgres.js";

const { connectionString } = await postgresServer();
let starts = 0;
const answer = fromPromise(() => (starts++, sleep(15_000)));
const chat = actorKind(
  "chat",
  createMachine({
    initial: "thinking",
    states: { thinking: { invoke: { id: "answer", src: answer, onDone: "idle" } }, idle: {} },
  }),
);

const complaints: string[] = [];
const logger = { debug() {}, info() {}, warn() {}, error: (_: unknown, text: string) => void complaints.push(text) };
async function copy() {
  const node = createNode({ path: "help", transport: memoryTransport(), logger });
  await node.start();
  const state = postgresActors({ connectionString, shards: 2 });
  const hosted = actors(node).host([chat], { state, leaseMs: 1_000 });
  await within(
    5_000,
    hosted.catch((error) => complaints.push(String(error))),
  );
  return node;
}
const nodes = [await copy(), await copy()];
const chats = actors(nodes[0]!).of(chat);
await chats.create("c-1", undefined, { timeoutMs: 10_000 }).catch((error) => complaints.push(String(error)));

let isDone = false;
for (const endMs = Date.now() + 40_000; Date.now() < endMs && !isDone && complaints.length === 0; await sleep(500)) {
  for (const node of nodes) if (!node.health.ready) complaints.push(node.health.why);
  isDone = (await chats.count({ state: "idle", timeoutMs: 5_000 }).catch(() => null))?.total === 1;
}
verdict(isDone || complaints.length > 0, { isDone, starts, complaints });
