// NATS is away for 20 s and one of three workers crashes meanwhile: the healthy two live on, the third comes back with the server.
import { childProcess, createNode } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { sleep, verdict } from "./kit.js";
import { freePort, natsServer } from "./nats.js";
const port = await freePort();
process.env.CASE_PORT = String(port);
const server = await natsServer(port);
const transport = await connectNats({ servers: `nats://127.0.0.1:${port}`, tree: "outage" });
const start = childProcess(new URL("./outage-worker.mjs", import.meta.url), { execArgv: [] });
const pool = createNode({ path: "pool", transport, children: ["w1", "w2", "w3"].map((id) => ({ id, start })) });
await pool.start();
await pool.until("SYNCHRONIZED", { timeoutMs: 20_000 });
const pids = await Promise.all(["w1", "w2", "w3"].map((id) => pool.command<number>(id, "pid")));
server.kill();
await sleep(300);
process.kill(pids[0]!, "SIGKILL");
await sleep(20_000);
await natsServer(port);
const back = await pool.until("SYNCHRONIZED", { timeoutMs: 20_000 }).then(() => "SYNCHRONIZED", String);
await sleep(500);
const now = await Promise.all(
  ["w1", "w2", "w3"].map((id) => pool.command<number>(id, "pid", null, { idempotent: true }).catch(String)),
);
verdict(back === "SYNCHRONIZED" && now[1] === pids[1] && now[2] === pids[2] && typeof now[0] === "number", [
  back,
  pids,
  now,
]);
