// Given the monitoring port, doctor says so when the root's log has one copy on a server that waits two minutes before it flushes to disk, and names sync_interval (needs nats-server 2.10 or newer).
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { createNode } from "fractal-tree";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { hosting } from "fractal-tree/services";
import { scratchFolder, verdict } from "./kit.js";
import { freePort, natsServer } from "./nats.js";
const [port, monitor] = [await freePort(), await freePort()];
await natsServer(port, ["-js", "-sd", scratchFolder(), "-m", String(monitor)]);
const servers = `nats://127.0.0.1:${port}`;
const transport = await connectNats({ servers, tree: "shop" });
await createNode({ path: "shop", transport, ...hosting(jetStreamLog(transport)) }).start();
const command = fileURLToPath(new URL("dist/src/cli/main.js", import.meta.resolve("fractal-tree/package.json")));
const args = [command, "doctor", "--tree", "shop", "--servers", servers, "--monitor", `http://127.0.0.1:${monitor}`];
const said = await new Promise<string>((resolve) =>
  execFile(process.execPath, args, { timeout: 40_000 }, (_, stdout) => resolve(stdout)),
);
verdict(
  /sync_interval/.test(said),
  said.split("\n").find((line) => /^\S+\s+log\b/.test(line)),
);
