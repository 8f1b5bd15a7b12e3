// A stop gives up on a task handler that is still running. A warning or an error names that task or its type, so that the operator knows what to fix.
import { operation, startApp, task } from "fractal-tree/app";
import { sleep, verdict } from "./kit.js";

const lines: string[] = [];
const note = (...parts: unknown[]) => void lines.push(JSON.stringify(parts));
const reindex = task("reindex", operation<void, void>());
let isStarted = false;
const app = await startApp({
  name: "shop",
  storage: "memory",
  shutdownTimeoutMs: 4_000,
  logger: { debug() {}, info() {}, warn: note, error: note },
  tasks: reindex.handler(async () => {
    isStarted = true;
    await sleep(600_000);
  }),
});
await app.tasks.create(reindex, undefined, { id: "reindex-1" });
while (!isStarted) await sleep(20);
await app.stop();
verdict(
  lines.some((line) => line.includes("reindex")),
  lines.map((line) => line.slice(0, 300)),
);
