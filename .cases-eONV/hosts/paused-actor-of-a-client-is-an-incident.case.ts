// An actor that is paused appears in the root's incidents, whether its host is a node or a client.
import { createClient, createNode, type Endpoint, memoryTransport } from "fractal-tree";
import { actorKind, actors } from "fractal-tree/actors";
import { createMachine, fromPromise } from "xstate";
import { sleep, verdict } from "./kit.js";

const transport = memoryTransport();
const root = createNode({ path: "help", transport, children: [{ id: "worker" }] });
const worker = createNode({ path: "help.worker", transport });
await Promise.all([root.start(), worker.start()]);
const app = createClient({ root: "help", name: "app", transport });

const failing = createMachine({
  invoke: { id: "save", src: fromPromise(() => Promise.reject(new Error("no table"))) },
});
async function pauseOne(host: Endpoint, name: string): Promise<void> {
  const kind = actorKind(name, failing, { retry: { maxAttempts: 1 } });
  await actors(host).host([kind]);
  await actors(host).of(kind).create("c-1");
  await actors(host)
    .of(kind)
    .until("c-1", ({ status }) => status === "paused", { timeoutMs: 20_000 });
}
await pauseOne(worker, "onNode");
await pauseOne(app, "onClient");

const listed = { onNode: false, onClient: false };
for (let tries = 0; tries < 60 && !(listed.onNode && listed.onClient); tries++) {
  await sleep(250);
  const incidents = JSON.stringify(await app.call("help", "ft.node.incidents"));
  listed.onNode = incidents.includes("onNode");
  listed.onClient = incidents.includes("onClient");
}
verdict(listed.onNode && listed.onClient, listed);
