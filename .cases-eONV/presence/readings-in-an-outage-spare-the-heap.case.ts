// Live actors that pass readings to durable actors survive an outage of the database: the waiting messages do not use up the heap.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const postgres = await postgresServer();
const args = [
  "--max-old-space-size=96",
  fileURLToPath(new URL("./many-readings.mjs", import.meta.url)),
  postgres.connectionString,
];
const replica = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "pipe", "ipc"] });
process.on("exit", () => replica.kill("SIGKILL"));
replica.once("message", () => {
  postgres.stop();
  replica.send("the database is down");
});
const [stdout, stderr, [status, signal]] = await Promise.all([
  text(replica.stdout!),
  text(replica.stderr!),
  once(replica, "exit"),
]);
verdict(status === 0, {
  status,
  signal,
  last: stdout.trim().split("\n").at(-1),
  error: /^(?:FATAL ERROR|\w*Error).*/m.exec(stderr)?.[0],
});
