// Idempotent commands wait for a child that is not there yet, more than the link's queue holds: those that run, run in the order of the calls.
import { createNode, memoryTransport } from "fractal-tree";
import { sleep, verdict } from "./kit.js";
const transport = memoryTransport();
const ran: number[] = [];
const p = createNode({
  path: "p",
  transport,
  linkQueueMax: 5,
  children: [{ id: "c" }, { id: "other" }],
  initTimeoutMs: 60_000,
});
await p.start();
const calls = Array.from({ length: 10 }, (_, n) => p.tryCommand("c", "note", n, { idempotent: true }));
await sleep(50);
const c = createNode({ path: "p.c", transport, concurrency: 1, commands: { note: (n: number) => void ran.push(n) } });
await c.start();
await Promise.all(calls);
verdict(ran.length > 0 && ran.join() === ran.toSorted((a, b) => a - b).join(), ran.join());
