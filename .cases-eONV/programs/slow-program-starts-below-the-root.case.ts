// A program that needs 12 seconds to load starts under a nested supervisor, when its startTimeoutMs allows a minute.
import { createNode, executable, memoryTransport, type NodeFactory } from "fractal-tree";
import { scratchFolder, verdict } from "./kit.js";
import { read } from "./programs.js";

const cwd = scratchFolder();
const model = executable("sh", ["-c", "printf x >> starts; sleep 12; echo loaded; sleep 100"], {
  cwd,
  ready: { output: /loaded/ },
});
const search: NodeFactory = ({ path, transport }) =>
  createNode({ path, transport, children: [{ id: "model", start: model, startTimeoutMs: 60_000 }] });
const shop = createNode({
  path: "shop",
  transport: memoryTransport(),
  children: [{ id: "search", start: search, startTimeoutMs: 60_000 }],
});
await shop.start();
const isReady = await shop.until("SYNCHRONIZED", { timeoutMs: 35_000 }).then(
  () => true,
  () => false,
);
await shop.stop();
const starts = read(`${cwd}/starts`).length;
verdict(isReady && starts === 1, { isReady, starts });
