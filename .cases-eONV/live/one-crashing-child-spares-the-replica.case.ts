// One device whose connection keeps crashing does not, by default, fail the replica and reset the connections of all other devices.
import { machineAt } from "fractal-tree";
import { startApp } from "fractal-tree/app";
import { createMachine } from "xstate";
import { sleep, verdict } from "./kit.js";

const connection = createMachine({
  initial: "connected",
  on: { badFrame: { actions: () => JSON.parse("{ not json") } },
  states: { connected: { on: { boot: "booted" } }, booted: {} },
});
const quiet = { debug() {}, info() {}, warn() {}, error() {} };
const app = await startApp({ name: "ev", storage: "memory", failoverMs: 30_000, logger: quiet });
const connect = async (id: string) =>
  machineAt<typeof connection>(app.node, (await app.node.startChild({ id, machine: connection })).path);
const [good, bad] = [await connect("good"), await connect("bad")];
await good.send({ type: "boot" });

let wasUnready = false;
setInterval(() => (wasUnready ||= !app.health.ready), 10);
for (let frames = 0; frames < 5; frames++) {
  await bad.send({ type: "badFrame" }, { timeoutMs: 2_000 }).catch(() => {});
  await sleep(2_000);
}
const { value } = await good.get({ timeoutMs: 20_000 });
verdict(value === "booted" && !wasUnready, { good: value, wasUnready });
