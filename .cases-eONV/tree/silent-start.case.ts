// A worker's file does not exist: whoever waits for the node learns which child could not start, and why.
import { createNode, memoryTransport, workerThread } from "fractal-tree";
import { verdict } from "./kit.js";
const p = createNode({
  path: "p",
  transport: memoryTransport(),
  children: [{ id: "search", start: workerThread(new URL("./nowhere.mjs", import.meta.url)) }],
});
await p.start();
const error = await p.until("SYNCHRONIZED", { timeoutMs: 4_000 }).then(() => "SYNCHRONIZED", String);
verdict(error.includes("search") && error.includes("nowhere.mjs"), error);
