// An invocation that waits for a job can tell whether the machine left its state (cancel the job) or its host is stopping (keep the job).
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { actorKind, actors, attemptOf, logActors } from "fractal-tree/actors";
import { createMachine, fromPromise } from "xstate";
import { sleep, verdict } from "./kit.js";

/** All that the invocation can see of why it was stopped: the signal's reason, and the fields of its attempt. */
function cause(signal: AbortSignal, self: object): string {
  const { id, idempotencyKey, token, ...attempt } = attemptOf(self);
  const { name, message, code } = signal.reason ?? {};
  const plain = (_: string, value: unknown) => (value instanceof AbortSignal ? value.aborted : value);
  return JSON.stringify({ name, message, code, reason: signal.reason, attempt }, plain).replaceAll(id, "ID");
}

const started = new Set<string>();
const told: Record<string, string> = {};
const job = fromPromise(({ self, signal }) => {
  const { id } = attemptOf(self);
  started.add(id);
  signal.addEventListener("abort", () => (told[id] = cause(signal, self)));
  return new Promise(() => {});
});
const chat = actorKind(
  "chat",
  createMachine({
    initial: "working",
    states: { working: { invoke: { id: "job", src: job }, on: { cancel: "idle" } }, idle: {} },
  }),
);

const node = createNode({ path: "help", transport: memoryTransport() });
await node.start();
await actors(node).host([chat], { state: logActors(memoryLog()) });
const chats = actors(node).of(chat);
await Promise.all([chats.create("first"), chats.create("second")]);
while (started.size < 2) await sleep(20);

await chats.send("first", { type: "cancel" });
while (!("first" in told)) await sleep(20);
await node.stop(); // a deploy: the next host runs the invocation of "second" again

verdict(told["first"] !== told["second"], { atCancel: told["first"], atDeploy: told["second"] });
