// A machine that a replica supervises in its own process, such as a device's connection, gets its events while PostgreSQL is down.
import { machineAt } from "fractal-tree";
import { startApp } from "fractal-tree/app";
import { createMachine } from "xstate";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const connection = createMachine({
  initial: "online",
  states: { online: { on: { beat: { target: "online", reenter: true } }, after: { 10_000: "lost" } }, lost: {} },
});
const server = await postgresServer();
const quiet = { debug() {}, info() {}, warn() {}, error() {} };
const app = await startApp({ name: "ev", storage: server.connectionString, failoverMs: 30_000, logger: quiet });
const { path } = await app.node.startChild({ id: "charger", machine: connection });
const charger = machineAt<typeof connection>(app.node, path);
await charger.send({ type: "beat" });

server.stop();
const beats: Promise<unknown>[] = [];
for (let second = 0; second < 14; second++) {
  await sleep(1_000); // the device is healthy, and its socket is in this process
  beats.push(
    charger.send({ type: "beat" }, { timeoutMs: 3_000 }).then(
      ({ value }) => value,
      (error) => error.code,
    ),
  );
}
const answers = await Promise.all(beats);
server.start();
const { value } = await charger.get({ timeoutMs: 40_000 });
verdict(value === "online", { value, answers });
