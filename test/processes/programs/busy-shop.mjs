/**
 * An application on the storage in its first argument that holds one of everything for ever, and prints a line for each.
 * Its leases outlast any test. The flag `children` adds a thread and a process, and `weak` imitates a drive without sockets.
 */
import { Server } from "node:net";
import { childProcess, workerThread } from "fractal-tree";
import { actorKind, startApp } from "fractal-tree/app";
import { elections } from "fractal-tree/services";
import { createMachine, fromPromise } from "xstate";

const [storage, ...flags] = process.argv.slice(2);
if (flags.includes("weak")) {
  Server.prototype.listen = () => {
    throw Object.assign(new Error("no sockets"), { code: "ENOTSUP" });
  };
}

const hold = (what) => () => new Promise(() => console.log(what));
const holding = (what) => createMachine({ invoke: { src: fromPromise(hold(what)) } });
const order = actorKind("order", holding("actor"));
const app = await startApp({
  name: "shop",
  storage,
  failoverMs: 600_000,
  logger: { debug() {}, info() {}, warn() {}, error: console.error },
  actors: [order],
  tasks: { long: hold("task"), mail: () => "sent", tick: () => console.log("scheduled task") },
  workflows: {
    definitions: [{ name: "report", steps: [{ id: "report" }] }],
    executors: { long: hold("step"), report: () => console.log("scheduled run") },
  },
  schedules: { tick: { everyMs: 1_000, task: { type: "tick" } }, report: { everyMs: 1_000, workflow: "report" } },
  children: [{ id: "feed", singleton: true, machine: holding("singleton") }],
});

if ((await app.store.get("begun")) === null) {
  await app.tasks.create({ type: "long", id: "long" });
  await app.workflows.start([{ id: "long" }]);
  await app.actors.of(order).create("o");
  await app.store.put("begun", true);
}
if (flags.includes("children")) {
  for (const [id, starter] of Object.entries({ thread: workerThread, process: childProcess })) {
    await app.node.startChild({
      id,
      start: starter(new URL("lock-holder.mjs", import.meta.url), { env: { NODE_NO_WARNINGS: "1" } }),
      startTimeoutMs: 60_000,
    });
    await app.node.call(`${app.node.path}.${id}`, "hold");
  }
}
await app.locks.acquire("till");
console.log("lock");
await elections(app.node).elect("chair").next();
console.log("election");
