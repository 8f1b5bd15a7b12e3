/** A supervisor whose child, of the kind in the first argument, spawns a helper and supervises a program. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeSync } from "node:fs";
import {
  childProcess,
  createNode,
  executable,
  memoryTransport,
  runChild,
  stopOnSignals,
  workerThread,
} from "fractal-tree";

const role = process.argv[2];
const self = new URL(import.meta.url);
const shell = (id, script) => ({ id, start: executable("sh", ["-c", script], { ready: { output: /\d/ } }) });
const stubborn = shell("stubborn", "trap '' TERM; sleep 100 & echo pid $!; wait");
const polite = (id) => shell(id, `trap 'echo stopped ${id}; exit' TERM; sleep 100 & echo pid $!; wait`);
const grandchild = () => once(spawn("sh", ["-c", "sleep 100 & echo $!; wait"]).stdout, "data").then(String);

if (role === "middle") {
  await runChild(async ({ path, transport, data }) => {
    if (data !== "thread") console.log(`middle ${process.pid}\npid ${spawn("sleep", ["100"]).pid}`);
    else writeSync(1, `pid ${await grandchild()}`);
    const commands = { crash: () => process.exit(1) };
    return createNode({ path, transport, commands, children: [stubborn] });
  });
} else {
  const options = { argv: ["middle"], data: role };
  const lasting = role === "lasting" && { outlivesParent: true, stdio: "inherit" };
  const start = role === "thread" ? workerThread(self, options) : childProcess(self, { ...options, ...lasting });
  const children = role === "flat" ? [polite("a"), polite("b")] : [{ id: "middle", start, restart: "temporary" }];
  const shop = createNode({ path: "shop", transport: memoryTransport(), children });
  stopOnSignals(shop);
  process.on("SIGUSR2", () => void shop.tryCommand("middle", "crash"));
  await shop.start();
  await shop.until("SYNCHRONIZED", { timeoutMs: 120_000 });
  console.log("ready");
}
